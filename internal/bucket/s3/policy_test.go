package s3

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/internal/bucket"
	"blumfeld/internal/bucket/buckettest"
)

func TestPolicyDemandsEncryption(t *testing.T) {
	const arn = "arn:aws:kms:us-east-1:000000000000:key/k"
	for _, c := range []struct {
		policy          buckettest.Policy
		encryption, key string
	}{
		{buckettest.Policy{Encryption: "AES256"}, "AES256", ""},
		{buckettest.Policy{Encryption: "aws:kms", KMSKey: arn}, "", arn},
		{buckettest.Policy{Encryption: "aws:kms:dsse", KMSKey: arn}, "aws:kms:dsse", arn},
	} {
		inSite(t, func(t *testing.T, s *site) {
			s.fake.Policy = c.policy
			s.expect(s.put(), "set blumfeld.tier.encryption")
			s.o.Encryption, s.o.KMSKeyID = c.encryption, c.key
			s.serve(func(w http.ResponseWriter, r *http.Request) {
				if signed := strings.Contains(r.Header.Get("Authorization"), "x-amz-server-side-encryption"); signed != (r.Method == http.MethodPut) {
					t.Errorf("%s with %s", r.Method, r.Header.Get("Authorization"))
				}
				s.fake.ServeHTTP(w, r)
			})
			s.expect(errors.Join(s.put(), s.get(), s.list(), s.remove()), "")
		})
	}
}

func TestContractInSharedBucket(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		s.o.Prefix, s.fake.Policy.ListPrefix = "p/k/", "p/k/"
		buckettest.Contract(t, s, 10)
	})
}

func TestOnlyAListProvesThatADeniedObjectIsMissing(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		s.fake.Policy.ListPrefix = "p/"
		s.expect(s.get(), "")
		wait.Pass(reloadPause)
		if _, err := s.Get(t.Context(), "ke", 10); !errors.Is(err, bucket.ErrNotFound) || s.dials.Load() != 1 {
			t.Errorf("a key with which another begins: %v, with %d connections", err, s.dials.Load())
		}
		s.mem.Before(buckettest.Fail(buckettest.ErrDenied, buckettest.Get, buckettest.ReadAt))
		s.expect(s.get(), "s3:GetObject")
		s.expect(s.read(), "s3:GetObject")

		s.mem.Remove("p/key")
		s.mem.Before(buckettest.Fail(buckettest.ErrDenied, buckettest.List))
		s.expect(s.get(), "s3:ListBucket")
		s.mem.Before(buckettest.Fail(buckettest.ErrInternal, buckettest.List))
		s.expect(s.get(), "500")
		s.mem.Before(func(_ context.Context, c buckettest.Call) error {
			if c.Op == buckettest.List {
				s.mem.Set("p/key", []byte("0123456789"))
			}
			return nil
		})
		s.expect(s.get(), "")
	})
}

func TestForgottenConnectionsCostOneWait(t *testing.T) {
	for patience, call := range map[time.Duration]func(*site) error{downloadPatience: (*site).read, otherPatience: (*site).put} {
		inSite(t, func(t *testing.T, s *site) {
			s.fake.SetDelay(time.Second)
			var readers sync.WaitGroup
			for range 20 {
				readers.Go(func() { s.expect(s.read(), "") })
			}
			readers.Wait()
			s.fake.ForgetConnections()
			began := time.Now()
			if s.expect(errors.Join(call(s), call(s)), ""); time.Since(began) != patience+2*time.Second {
				t.Errorf("two calls have taken %v", time.Since(began))
			}
		})
	}
}

func TestThrottledListGoesOnWithItsPage(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		s.o.Prefix = "p/k/"
		s.serve(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("continuation-token") && s.requests.Load()%2 == 0 {
				buckettest.Refuse(w, 503, "SlowDown", "")
			} else {
				s.fake.ServeHTTP(w, r)
			}
		})
		for i := range 2500 {
			s.mem.Set("p/k/"+strconv.Itoa(i), nil)
		}
		visits := 0
		if err := s.List(t.Context(), "", func(bucket.Object) error { visits++; return nil }); err != nil || visits != 2500 || s.requests.Load() != 5 {
			t.Errorf("%d visits with %d requests: %v", visits, s.requests.Load(), err)
		}
	})
}
