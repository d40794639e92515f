package console

import (
	"context"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/lib/units"
)

type configurationPage struct {
	topicPage
	Own    []admin.Setting // set for this topic
	Broker []admin.Setting // all others
}

// readConfiguration is the page with the configuration of a topic.
func readConfiguration(ctx context.Context, v *visit) (any, error) {
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = t.Name + ", configuration"
	settings, err := v.admin.Settings(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	page := &configurationPage{topicPage: topicPage{t, "configuration"}}
	for _, s := range settings {
		if s.Own {
			page.Own = append(page.Own, s)
		} else {
			page.Broker = append(page.Broker, s)
		}
	}
	return page, nil
}

// settingPage is the form for one key.
type settingPage struct {
	topicPage
	Setting admin.Setting
	Value   string // as the user has written it
	Error   string
}

func readSetting(ctx context.Context, v *visit) (any, error) { return v.setting(ctx) }

// setting returns the form for the key that the parameters name.
func (v *visit) setting(ctx context.Context) (*settingPage, error) {
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	key := v.form.Get("key")
	v.title = t.Name + ", " + key
	settings, err := v.admin.Settings(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	found, err := settings.Find(key)
	return &settingPage{topicPage: topicPage{t, "configuration"}, Setting: found, Value: found.Value}, err
}

// changeSetting sets a key for a topic. With the parameter `reset`, the topic uses the value of the broker again.
func changeSetting(ctx context.Context, v *visit) (any, error) {
	page, err := v.setting(ctx)
	if err != nil {
		return nil, err
	}
	page.Value = strings.TrimSpace(v.form.Get("value"))
	change := admin.Change{Old: page.Setting}
	if !v.form.Has("reset") {
		change.Value = new(string)
		*change.Value, err = units.Resolve(page.Setting.Name, page.Value)
	}
	if err == nil {
		err = v.admin.AlterTopic(ctx, page.Topic.Name, change)
	}
	if err != nil {
		page.Error = sentence(err)
		return page, nil
	}
	return redirect("configuration", page.Topic.Name), nil
}
