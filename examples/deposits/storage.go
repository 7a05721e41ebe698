package deposits

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"driftlock/redlock/fence"
)

// A storage is a client of the service that keeps the balances.
type storage struct {
	url    string
	client *http.Client
}

func newStorage(url string) storage { return storage{url, &http.Client{Timeout: 3 * time.Second}} }

func (s storage) get(ctx context.Context, account string, token uint64) (balance int, err error) {
	body, err := s.call(ctx, http.MethodGet, account, token, "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(body)
}

func (s storage) put(ctx context.Context, account string, token uint64, balance int) error {
	_, err := s.call(ctx, http.MethodPut, account, token, strconv.Itoa(balance))
	return err
}

func (s storage) call(ctx context.Context, method, account string, token uint64, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.url+"/"+url.PathEscape(account), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	fence.SetHeader(req.Header, token)
	resp, err := s.client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("storage: %s %s: %s", method, account, resp.Status)
	}
	answer, err := io.ReadAll(resp.Body)
	return string(answer), err
}
