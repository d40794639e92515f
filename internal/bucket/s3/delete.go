package s3

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"blumfeld/internal/bucket"
)

// maxDeletes is S3's limit for one request.
const maxDeletes = 1000

func (s *Store) Delete(ctx context.Context, keys ...string) error {
	for keys := range slices.Chunk(keys, maxDeletes) {
		var refused *refusal
		if len(keys) > 1 && !s.singly.Load() {
			if err := s.deleteBatch(ctx, keys); err == nil {
				continue
			} else if !errors.As(err, &refused) || !refused.unsupported() {
				return err
			}
			s.singly.Store(true)
		}
		if err := s.deleteEach(ctx, keys); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) deleteBatch(ctx context.Context, keys []string) error {
	body := bytes.NewBufferString(`<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Quiet>true</Quiet>`)
	for _, key := range keys {
		body.WriteString("<Object><Key>")
		xml.Escape(body, []byte(s.o.Prefix+key))
		body.WriteString("</Key></Object>")
	}
	body.WriteString("</Delete>")
	return s.do(ctx, request{
		method: http.MethodPost, key: keys[0], query: url.Values{"delete": {""}}, body: bytes.NewReader(body.Bytes()), size: int64(body.Len()),
		read: func(r *http.Response) error {
			var result struct {
				XMLName xml.Name `xml:"DeleteResult"`
				Error   []struct{ Key, Code, Message string }
			}
			err := decode(r, &result)
			for _, e := range result.Error { // the status is 200 even if each key has failed
				if e.Code != "NoSuchKey" {
					return &refusal{status: r.StatusCode, Code: e.Code, Message: e.Key + ": " + e.Message}
				}
			}
			return err
		},
	})
}

func (s *Store) deleteEach(ctx context.Context, keys []string) error {
	return bucket.Each(ctx, len(keys), bucket.MaxRequests, func(ctx context.Context, i int) error {
		if err := s.do(ctx, request{method: http.MethodDelete, key: keys[i]}); !errors.Is(err, bucket.ErrNotFound) {
			return err
		}
		return nil
	})
}
