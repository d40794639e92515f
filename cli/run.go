package cli

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/cli/call"
	"blumfeld/cli/container"
	"blumfeld/cli/secure"
	"blumfeld/controller/etcd"
	"blumfeld/internal/lib/oserr"
	"blumfeld/internal/lib/system"
	"blumfeld/logstore/vfs"
	"blumfeld/security/jaas"
)

// gcHeadroom is the size in bytes of a buffer that makes the garbage collector run less often. The collector runs when the
// heap has doubled. The live heap of a broker is only a few MiB, so under load the collector would run tens of times a
// second. The buffer counts as live heap. But the program never writes to it, so the operating system gives it no memory.
// Because of the buffer, a busy broker uses up to 32 MiB more memory. An idle broker uses no more memory, because it does
// not allocate. With a higher GOGC instead, the additional memory would grow with the number of partitions.
const gcHeadroom = 32 << 20

// runNode runs a broker, or a command with the configuration of a broker.
func runNode(ctx context.Context, in *call.Call, f *flags, cmd *command, args []string) (err error) {
	json, err := f.logsJSON(in.Env)
	if err != nil {
		return err
	}
	m := container.Local(in.Env)
	if cmd != nil {
		f, m.Env = f.ofRunningBroker(m)
	}
	o, err := f.options(cmd == nil, m.Env)
	if f.container {
		defer func() { err = m.Explain(err, o.properties) }()
	}
	if err != nil {
		return explainListeners(err)
	}
	stdout, notes := in.Out, o.notes(f.file != "")+f.sample.Note()
	level := new(slog.LevelVar)
	level.Set(o.logLevel)
	logger := newLogger(in.Err, level, json)
	if o.temporary {
		dir, err := createTemporaryDir(o.properties)
		if err != nil {
			return err
		}
		defer oserr.RetryWhileLocked(func() error { return os.RemoveAll(dir) })
	}
	if err := o.completeSecurity(cmd == nil); err != nil {
		return err
	}
	values, warnings, err := config.Parse(o.properties)
	if err != nil {
		return explainListeners(err)
	}
	for _, w := range append(o.warnings, warnings...) {
		logger.Warn(w.Text, "key", w.Key)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	java := jaas.JavaOf(environment(m.Env).get)
	if o.image != nil && o.image.LoginFile != "" {
		java[jaas.FileProperty] = o.image.LoginFile
	}
	var instructions string
	c := broker.Config{
		Values:       values.WithJava(java),
		Topics:       o.topics,
		Init:         o.init,
		Trace:        o.trace,
		TraceOut:     stdout,
		Debug:        o.debug,
		BootID:       system.BootID(),
		OpenStore:    openStore,
		OpenVoter:    openVoter,
		OpenRemote:   openRemote,
		LearnVoters:  learnVoters,
		ForceVoter:   forceVoter,
		HasVoter:     etcd.HasMetadata,
		DiscardVoter: etcd.Discard,
		Ready: func(s broker.Started) {
			announce(stdout, s, o.container && !o.secure, notes+instructions)
			if o.container {
				announceAsKafka(stdout, s)
			}
		},
		Logger:    logger,
		LogLevel:  level,
		Now:       time.Now,
		ClusterID: o.clusterID,
		Container: o.container,

		ConsolePassword: o.password,
		Join:            o.join,

		Faults: o.faults.on, FaultsOnLoopback: o.faults.onLoopback, Chaos: o.faults.chaos,
	}
	if o.temporary || c.Chaos != nil {
		// The program that started the broker can be killed, or read only the greeting. The next line must not end the broker with a signal: a
		// temporary one first deletes its directory.
		signal.Ignore(syscall.SIGPIPE)
	}
	if o.temporary {
		c = withoutDurability(c)
		if stdin, ok := in.In.(*os.File); ok {
			go endWithInput(stdin, stop)
		}
	}
	if cmd != nil {
		return cmd.run(ctx, c, args, stdout)
	}
	if c.Mirror, c.MirrorLogin, err = f.sample.Read(in); err != nil {
		return err
	}
	files := cmp.Or[vfs.FS](c.FS, vfs.OS{})
	if o.secure {
		c.Join.Receive = secure.Receive(c.Values, files, logger)
	}
	if err := broker.Enter(ctx, c); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	if o.secure {
		site, err := secure.Open(o.properties, files, logger)
		if err != nil {
			return err
		}
		defer site.Close()
		c, instructions = site.Configure(c), site.Instructions()
		c.Values = c.Values.WithJava(java)
	}
	headroom := make([]byte, gcHeadroom)
	defer runtime.KeepAlive(headroom)
	return runAsService(ctx, c)
}

// completeSecurity adds the properties of --secure. A subcommand opens no port, so it may lack the flag, as the health check of the image does.
func (o *options) completeSecurity(serves bool) error {
	if !o.secure {
		err := secure.CheckOpen(o.properties)
		if err == nil || serves {
			return err
		}
		if _, unreadable := errors.AsType[*os.PathError](err); unreadable {
			return nil // a health check may run as another user
		}
	}
	o.properties = secure.Complete(o.properties)
	return nil
}
