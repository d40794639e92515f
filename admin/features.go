package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Feature is a feature of the cluster (KIP-584).
type Feature struct {
	Name     string
	Level    int16 // 0: off
	Min, Max int16 // the levels that the answering broker supports
}

// Features returns the features, sorted.
func (c *Client) Features(ctx context.Context) ([]Feature, error) {
	answer, err := c.askHome(ctx, apiVersionsRequest())
	if err != nil {
		return nil, err
	}
	out := answer.(*kmsg.ApiVersionsResponse)
	levels := make(map[string]int16)
	for _, f := range out.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	var features []Feature
	for _, f := range out.SupportedFeatures {
		features = append(features, Feature{f.Name, levels[f.Name], f.MinVersion, f.MaxVersion})
	}
	slices.SortFunc(features, func(a, b Feature) int { return cmp.Compare(a.Name, b.Name) })
	return features, refused(out.ErrorCode, nil)
}

// Direction is Kafka's UpgradeType.
type Direction int8

const (
	Upgrade         Direction = 1
	Downgrade       Direction = 2
	UnsafeDowngrade Direction = 3 // may lose metadata
)

// SetFeatures changes the levels of features, all or none. It does not use kadm, which drops the reason of a refusal.
func (c *Client) SetFeatures(ctx context.Context, levels map[string]int16, d Direction) error {
	in := kmsg.NewPtrUpdateFeaturesRequest()
	in.TimeoutMillis = int32(c.timeout.Milliseconds())
	for name, level := range levels {
		in.FeatureUpdates = append(in.FeatureUpdates, kmsg.UpdateFeaturesRequestFeatureUpdate{
			Feature: name, MaxVersionLevel: level, UpgradeType: int8(d), AllowDowngrade: d != Upgrade,
		})
	}
	out, err := in.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	err = refused(out.ErrorCode, out.ErrorMessage)
	for _, r := range out.Results {
		err = cmp.Or(err, refused(r.ErrorCode, r.ErrorMessage))
	}
	return err
}
