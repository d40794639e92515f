package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"blumfeld/schema/registry"
)

type subjectSettingsPage struct {
	*subject
	Forms []subjectSetting
	Error string
}

// subjectSetting is the form for the compatibility or the mode.
type subjectSetting struct {
	Name, Value string
	Values      []string
	CanUnset    bool
	route       string
}

func readSubjectSettings(ctx context.Context, v *visit) (any, error) { return v.subjectSettings(ctx) }

func (v *visit) subjectSettings(ctx context.Context) (*subjectSettingsPage, error) {
	s, err := v.subject(ctx)
	if err != nil {
		return nil, err
	}
	if err := needRegistry(v); err != nil {
		return nil, err
	}
	v.title = s.Name + ", settings"
	config, noConfig := s.all.Config(s.Name)
	_, noMode := s.all.Mode(s.Name)
	mode, modes := string(s.all.EffectiveMode(s.Name)), []string{"READWRITE", "READONLY"}
	if !slices.Contains(modes, mode) {
		modes = append(modes, mode)
	}
	return &subjectSettingsPage{subject: s, Forms: []subjectSetting{
		{
			Name: "compatibility", route: "/config/", Value: string(s.all.EffectiveConfig(s.Name).Level),
			Values: []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"},
			// The registry deletes a config only as a whole.
			CanUnset: noConfig == nil && config == registry.Config{Level: config.Level},
		},
		{Name: "mode", route: "/mode/", Value: mode, Values: modes, CanUnset: noMode == nil},
	}}, nil
}

// changeSubjectSetting uses the routes of the registry, so it needs the same rights as a client, and reaches the leader in the same way.
func changeSubjectSetting(ctx context.Context, v *visit) (any, error) {
	page, err := v.subjectSettings(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(page.Forms, func(s subjectSetting) bool { return s.Name == v.form.Get("setting") })
	unset := v.form.Has("unset") || v.form.Get("value") == ""
	if i < 0 || unset && !page.Forms[i].CanUnset {
		return nil, problem{http.StatusBadRequest, "The form does not match the subject's settings. Nothing was changed. Reload the form."}
	}
	method := http.MethodPut
	if unset {
		method = http.MethodDelete
	}
	setting := page.Forms[i]
	body := map[string]string{setting.Name: v.form.Get("value")}
	err = v.callRegistry(ctx, method, setting.route+url.PathEscape(page.Name), body, nil)
	if err == nil {
		return redirect("subject", page.Name), nil
	}
	if statusOf(err) == http.StatusForbidden {
		return nil, problem{http.StatusForbidden,
			err.Error() + ". Changing a subject's settings requires the AlterConfigs permission on its topic."}
	}
	page.Error = err.Error()
	return page, nil
}
