package cli

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"

	"blumfeld/controller/etcd"
	"blumfeld/internal/lib/escape"
)

// logsJSON reports whether the flag or the environment asks for log lines in JSON.
func (f *flags) logsJSON(env environment) (bool, error) {
	source, format := "--log-format", f.logFormat
	if !f.Changed("log-format") {
		source, format = logFormatVariable, cmp.Or(env.get(logFormatVariable), format)
	}
	if format != "text" && format != "json" {
		return false, fmt.Errorf("%s: %q is neither text nor json", source, format)
	}
	return format == "json", nil
}

// newLogger returns the logger of a node. With JSON it also takes over the libraries that would write their own text to standard error.
func newLogger(w io.Writer, level slog.Leveler, json bool) *slog.Logger {
	if !json {
		return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
	}
	logger := jsonLogger(w, level)
	slog.SetDefault(logger)
	slog.SetLogLoggerLevel(slog.LevelWarn)
	etcd.LogGRPC(logger)
	return logger
}

func jsonLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewJSONHandler(escape.JSONWriter{W: w}, &slog.HandlerOptions{Level: level, ReplaceAttr: asInText}))
}

// asInText gives durations, addresses and other values the form that they have in the text format. Otherwise JSON would show the inside of a
// value whose method String hides a secret.
func asInText(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind == slog.KindDuration || kind == slog.KindAny {
		a.Value = slog.StringValue(fmt.Sprintf("%+v", a.Value.Any()))
	}
	return a
}
