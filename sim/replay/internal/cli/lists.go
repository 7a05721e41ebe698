package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commaInField matches an assignment of --set whose value is a number with a comma.
var commaInField = regexp.MustCompile(`^[^=]+= *"?[-+]?\d+,\d+ *[\pL%]*"? *$`)

// NoteLists says how a command has read the args that may have been meant as a list: a comma in a number,
// and a flag that is given again. Neither is an error, because scripts rely on both.
func NoteLists(w io.Writer, cmd *cobra.Command, args []string) {
	if cmd.DisableFlagParsing {
		return
	}
	earlier := make(map[*pflag.Flag]string)
	fl := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	fl.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	fl.AddFlagSet(cmd.Flags())
	// The args have been parsed before, so there is no error; and this sets no flag.
	_ = fl.ParseAll(args, func(f *pflag.Flag, text string) error {
		_, repeats := f.Value.(pflag.SliceValue)
		if before, again := earlier[f]; again && !repeats && before != text {
			fmt.Fprintf(w, "Note: --%s is given again, so %s replaces %s.\n", f.Name, text, before)
		}
		earlier[f] = text
		switch f.Value.(type) {
		case *count, *duration:
			if strings.Contains(text, ",") {
				fmt.Fprintf(w, "Note: --%s takes one value, so %s is read as %v.\n", f.Name, text, f.Value)
			}
		default:
			if f.Name == "set" && commaInField.MatchString(text) {
				fmt.Fprintf(w, "Note: --set takes one value for a field, so the comma in %s makes no list.\n", text)
			}
		}
		return nil
	})
}
