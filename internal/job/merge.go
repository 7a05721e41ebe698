package job

import (
	"fmt"
	"strings"
)

// Merge joins the records of the shards of one job; add adds the result of a shard to the sum. Gaps
// names the shards that are missing or did not finish, and is empty if the result is complete.
func Merge[P Plan, R any](files []string, add func(sum, part *R)) (sum *Record[P, R], gaps string, err error) {
	fileOf := make(map[uint64]string) // by shard
	var problems []string
	for _, file := range files {
		part, err := Load[P, R](file)
		if err != nil {
			return nil, "", err
		}
		if sum == nil {
			sum = part
		} else if err := sum.sameJob(part); err != nil {
			return nil, "", fmt.Errorf("%s and %s cannot be merged: %w", files[0], file, err)
		} else {
			add(&sum.Result, &part.Result)
		}
		if other, twice := fileOf[part.Shard.Index]; twice {
			return nil, "", fmt.Errorf("%s and %s are both shard %v: give each shard once", other, file, part.Shard)
		}
		fileOf[part.Shard.Index] = file
		if !part.Finished {
			problems = append(problems, fmt.Sprintf("shard %v did not finish (%s)", part.Shard, file))
		}
	}
	for shard := (Shard{Index: 1, Of: sum.Shard.Of}); shard.Index <= shard.Of; shard.Index++ {
		if fileOf[shard.Index] == "" {
			problems = append(problems, fmt.Sprintf("shard %v is missing", shard))
		}
	}
	const named = 20
	if len(problems) > named {
		problems = append(problems[:named], fmt.Sprintf("and %d more", len(problems)-named))
	}
	sum.Shard, sum.Finished = Whole, len(problems) == 0
	return sum, strings.Join(problems, "; "), nil
}

// sameJob reports why two records are not shards of one job.
func (r *Record[P, R]) sameJob(other *Record[P, R]) error {
	switch {
	case r.Plan.Command() != other.Plan.Command():
		return fmt.Errorf("they are different jobs:\n  %s\n  %s", r.Plan.Command(), other.Plan.Command())
	case r.Shard.Of != other.Shard.Of:
		return fmt.Errorf("one is shard %v, and the other %v", r.Shard, other.Shard)
	case r.Build != other.Build:
		return fmt.Errorf("versions %s and %s wrote them, and a seed is valid for one version. %s",
			r.Build, other.Build, r.buildAdvice())
	}
	return nil
}

// buildAdvice says how all shards of the job get the same Build.
func (r *Record[P, R]) buildAdvice() string {
	if r.Kind == Check {
		return "Build each shard from the same commit with -buildvcs=true, " +
			"in a clone without changed or untracked files, such as a failure that another shard has saved"
	}
	return "Run each shard with the same binary of replay, or pin a commit of Driftlock in go.mod"
}
