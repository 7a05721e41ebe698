package checkjob

import (
	"encoding/json/v2"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/scenario"
)

// samples are the values of the types that can't have just any value in a record.
var samples = map[reflect.Type]reflect.Value{
	reflect.TypeFor[scenario.Scenario](): reflect.ValueOf(scenario.Plain(2, 1)),
	reflect.TypeFor[scenario.Fault]():    reflect.ValueOf(scenario.Fault{Kind: "crash", On: "c1"}),
}

// fill gives each exported field below v a value that is not zero.
func fill(v reflect.Value) {
	if sample, ok := samples[v.Type()]; ok {
		v.Set(sample)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				fill(value)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

// addLeaves adds the plain values below v by their paths, such as "Coverage.Injected[]".
func addLeaves(leaves map[string]reflect.Value, path string, v reflect.Value) {
	if _, ok := samples[v.Type()]; ok {
		leaves[path] = reflect.ValueOf(!v.IsZero())
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				addLeaves(leaves, path+"."+field.Name, value)
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			addLeaves(leaves, path, v.Elem())
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			addLeaves(leaves, path+"[]", element)
		}
	default:
		leaves[path] = v
	}
}

func leavesOf(r *Result) map[string]reflect.Value {
	leaves := map[string]reflect.Value{}
	addLeaves(leaves, "Result", reflect.ValueOf(r))
	return leaves
}

// filled returns a result in which each field is set, after a change.
func filled() *Result {
	r := new(Result)
	fill(reflect.ValueOf(r).Elem())
	r.Failures[0].Format = "" // no record has it, because only the process that has found the failure uses it
	for i := range r.Coverage.Plan.Entries {
		r.Coverage.Plan.Entries[i].IsOnlyCutPoint = false // for the same reason
	}

	r.Coverage.Reach.FaultFreeExit.IsFarFromDeadline = false // an exit is never about that
	r.Coverage.HasFewCases = false                           // only a property sets it, and a property has no shards
	return r
}

// stored returns a result as another process reads it.
func stored(t *testing.T, r *Result) (read *Result) {
	text, err := json.Marshal(r)
	if err == nil {
		err = json.Unmarshal(text, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// A new field of Result, Coverage, Evidence or Plan fails this test until it is stored and joined.
func TestEachFieldSurvivesAJoin(t *testing.T) {
	idle := func() *Result { return &Result{Space: "x", Coverage: new(coverage.Coverage)} }
	for order, shards := range map[string][2]*Result{"first": {filled(), idle()}, "last": {idle(), filled()}} {
		joined := stored(t, shards[0])
		joined.Add(stored(t, shards[1]))
		got, want := leavesOf(joined), leavesOf(filled())
		for _, path := range slices.Sorted(maps.Keys(want)) {
			if !got[path].IsValid() || !got[path].Equal(want[path]) {
				t.Errorf("%s of the %s shard is lost: got %v, want %v", path, order, got[path], want[path])
			}
		}
	}
}

func TestCountsOfShardsAddUp(t *testing.T) {
	joined := filled()
	joined.Add(filled())
	for path, got := range leavesOf(joined) {
		isCount := got.Type() == reflect.TypeFor[int]() && !strings.Contains(path, ".Entries[]") && !strings.HasSuffix(path, ".DiffersAt")
		if isCount && got.Int() != 2 {
			t.Errorf("%s is %v, after a join of 1 and 1", path, got)
		}
	}
}
