package journal

import (
	"errors"
	"io"
	"slices"
	"testing"
)

func add(t testing.TB, f *Frame, log, data string) {
	t.Helper()
	err := f.AddWrite(Write{Log: log, TopicID: [16]byte{7}, Base: 10, End: 20, Position: 30}, len(data),
		func(p []byte) error { copy(p, data); return nil })
	if err != nil {
		t.Fatal(err)
	}
}

// file has one frame for each entry. An entry is a log's name and data, or only a name for a revocation.
func file(t testing.TB, first Stamp, entries ...[2]string) File {
	t.Helper()
	out := File{Salt: first.Salt}
	for _, e := range entries {
		var f Frame
		if e[1] == "" {
			f.AddRevoke(e[0])
		} else {
			add(t, &f, e[0], e[1])
		}
		out.Data = append(out.Data, f.Encode(first)...)
		first.Sequence++
	}
	return out
}

func dataOf(c Contents, log string) (data []string) {
	for _, w := range c.Writes[log] {
		data = append(data, string(w.Data))
	}
	return data
}

// The bytes are a stored format, which later versions must read.
func TestFormat(t *testing.T) {
	var f Frame
	add(t, &f, "t-0", "data")
	f.AddRevoke("u-1")
	got := f.Encode(Stamp{Salt: 0x0102030405060708, Generation: 2, Sequence: 3})
	want := "\x01\x02\x03\x04\x05\x06\x07\x08" + "\x17\x36\xa9\x90" + "\x00\x00\x00\x36" +
		"\x00\x00\x00\x00\x00\x00\x00\x02" + "\x00\x00\x00\x00\x00\x00\x00\x03" +
		"\x01\x03t-0" + "\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x00\x00\x00\x00\x00\x00\x00\x0a" + "\x00\x00\x00\x00\x00\x00\x00\x14" +
		"\x00\x00\x00\x1e" + "\x00\x00\x00\x04" + "data" +
		"\x02\x03u-1"
	if string(got) != want {
		t.Errorf("the frame is\n%q, want\n%q", got, want)
	}
}

func TestFileNames(t *testing.T) {
	if salt, ok := ParseFileName(Salt(255).FileName()); !ok || salt != 255 {
		t.Errorf("%s parses as %d, %t", Salt(255).FileName(), salt, ok)
	}
	for _, name := range []string{"journal-0", "journal-00000000000000FF", "journal-00000000000000ff.bak", "t-0"} {
		if _, ok := ParseFileName(name); ok {
			t.Errorf("%s is taken for a journal file", name)
		}
	}
}

func TestNewerFileRevokes(t *testing.T) {
	older := file(t, Stamp{Salt: 9, Generation: 1}, [2]string{"a-0", "old"}, [2]string{"b-0", "kept"})
	newer := file(t, Stamp{Salt: 1, Generation: 2, Sequence: 2}, [2]string{"a-0", ""}, [2]string{"a-0", "new"})
	c, err := Read([]File{newer, {Salt: 5, Data: older.Data}, older}) // a reused file still has its old frames
	if err != nil {
		t.Fatal(err)
	}
	if a, b := dataOf(c, "a-0"), dataOf(c, "b-0"); !slices.Equal(a, []string{"new"}) || !slices.Equal(b, []string{"kept"}) {
		t.Errorf("the logs have the writes %q and %q", a, b)
	}
	if !slices.Equal(c.Files, []Salt{5, 9, 1}) {
		t.Errorf("the files are in the order %v", c.Files)
	}
}

// A write that reported an error may have left a valid frame, whose sequence number the next file uses again.
func TestFailedWritePrecedesNextFile(t *testing.T) {
	older := file(t, Stamp{Salt: 9, Generation: 1, Sequence: 4}, [2]string{"a-0", "old"})
	newer := file(t, Stamp{Salt: 1, Generation: 2, Sequence: 4}, [2]string{"a-0", ""})
	if c, err := Read([]File{newer, older}); err != nil || len(c.Writes) != 0 {
		t.Errorf("Read returned %v and error %v, want no writes", c.Writes, err)
	}
}

func TestOnlyLastFrameMayBeTorn(t *testing.T) {
	older := file(t, Stamp{Salt: 1, Generation: 1}, [2]string{"a-0", "1"}, [2]string{"a-0", "2"})
	newer := file(t, Stamp{Salt: 2, Generation: 2, Sequence: 2}, [2]string{"a-0", "3"}, [2]string{"a-0", "4"})
	for _, f := range []File{older, newer} {
		for i := range f.Data {
			f.Data[i] ^= 1
			c, err := Read([]File{older, newer})
			inLastFrame := f.Salt == newer.Salt && i >= len(f.Data)/2
			if inLastFrame && (err != nil || !slices.Equal(dataOf(c, "a-0"), []string{"1", "2", "3"})) {
				t.Errorf("byte %d of the last frame: writes %q, error %v", i, dataOf(c, "a-0"), err)
			}
			if !inLastFrame && !errors.Is(err, ErrCorrupt) {
				t.Errorf("byte %d of file %d: error %v, want ErrCorrupt", i, f.Salt, err)
			}
			f.Data[i] ^= 1
		}
	}
}

func TestFailedReadAddsNothing(t *testing.T) {
	var f Frame
	if err := f.AddWrite(Write{Log: "a-0"}, 5, func([]byte) error { return io.EOF }); err != io.EOF || f.Size() != 0 {
		t.Errorf("AddWrite returned %v and left %d bytes", err, f.Size())
	}
}

// FuzzRead gives arbitrary entries a valid checksum, which the fuzzer would not find.
func FuzzRead(f *testing.F) {
	f.Add(file(f, Stamp{}, [2]string{"a-0", "data"}).Data[headerSize:])
	f.Fuzz(func(t *testing.T, entries []byte) {
		frame := Frame{p: append(make([]byte, headerSize), entries...)}
		c, err := Read([]File{{Salt: 1, Data: frame.Encode(Stamp{Salt: 1})}, {Salt: 0, Data: entries}})
		if err != nil && !errors.Is(err, ErrCorrupt) {
			t.Fatalf("error %v does not wrap ErrCorrupt", err)
		}
		for log, writes := range c.Writes {
			for _, w := range writes {
				if w.Log != log || w.Base < 0 || w.Position < 0 || len(w.Data) > len(entries) {
					t.Fatalf("invalid write %+v for log %q", w, log)
				}
			}
		}
	})
}
