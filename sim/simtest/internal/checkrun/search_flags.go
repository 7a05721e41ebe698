package checkrun

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

var (
	timeSetting    = testenv.NewSetting("time", "let each search take this `duration`, and go on after a failure")
	workersSetting = testenv.NewSetting("workers",
		"search with this `number` of processes, or \"all\" for one on each core")
	shardSetting   = testenv.NewSetting("shard", "search only this `shard`, such as 2/4")
	recordsSetting = testenv.NewSetting("records", "write the record of each search to this `folder`, for \"replay merge\"")
	calmSetting    = testenv.NewSwitch("calm", "print the trace of the run without faults, and make no search")
)

// searchFlags say how long a search is, and how it is split.
type searchFlags struct {
	Time    time.Duration // 0: the usual search
	Workers uint64        // 0: not set
	Shard   job.Shard
	Records string
	calm    bool // show the run without faults instead
}

func (f searchFlags) IsPlain() bool {
	return f == searchFlags{Shard: job.Whole}
}

// Shares returns the share of each process. The first is for this process.
func (f searchFlags) Shares() []job.Shard { return f.Shard.Split(max(f.Workers, 1)) }

const maxWorkers = 1024

func readSearchFlags() (f searchFlags, _ error) {
	f.Shard = job.Whole
	isCalm, calmErr := calmSetting.Get().IsOn()
	f.calm = isCalm
	err := errors.Join(
		timeSetting.Get().Read(f.setTime), workersSetting.Get().Read(f.setWorkers),
		shardSetting.Get().Read(f.Shard.Set), recordsSetting.Get().Read(f.setRecords),
		calmErr)
	if err == nil && f.Shard != job.Whole && f.Records == "" {
		err = errors.New(`a shard needs a folder for its record, which "replay merge" reads: set DRIFTLOCK_RECORDS`)
	}
	return f, err
}

func (f *searchFlags) setTime(text string) error {
	f.Time, _ = time.ParseDuration(text)
	if f.Time <= 0 {
		return errors.New("write a duration above 0, such as 10m")
	}
	return nil
}

func (f *searchFlags) setWorkers(text string) error {
	f.Workers, _ = strconv.ParseUint(text, 10, 64)
	if text == "all" {
		f.Workers = uint64(runtime.GOMAXPROCS(0))
	}
	if f.Workers < 1 || f.Workers > maxWorkers {
		return fmt.Errorf(`write "all", or a number from 1 to %d`, maxWorkers)
	}
	return nil
}

func (f *searchFlags) setRecords(folder string) error {
	f.Records = savedfile.Path(folder)
	return nil
}
