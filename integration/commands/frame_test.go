//go:build synctests && long

package commands

import (
	"testing"

	"blumfeld/cli/call"
)

func TestHelpAndVersion(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.run("--version").want(0, `\Ablumfeld \d+\.\d+\.\d+.*commit.*Apache Kafka 4\.4\.0\n\z`)
		c.run("version").want(0, `\Ablumfeld \d`)
		c.run("help").want(0, `blumfeld backup FILE`, `--listeners`)
		c.run("help", "backup").want(0, `blumfeld backup FILE`, `--log-dirs`)
		c.run("completion", "bash").want(0, `complete .* blumfeld`)
		c.run("version", "now").want(call.Usage, `^Usage: blumfeld version`)
		c.run("--no-such-flag").want(call.Failed, `\Ablumfeld: unknown flag: --no-such-flag\n\z`)
	})
}
