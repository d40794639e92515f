package config

import (
	"strings"
	"unicode"

	"blumfeld/internal/bucket"
)

// The keys that lead to the bucket of blumfeld.tier.
var (
	TierEndpoint = unlistedKey[string]("blumfeld.tier.endpoint", null, Rule{},
		"The URL of a store that speaks S3, for example http://minio:9000. Without it, AWS's variables and files decide, and then Amazon S3 is used.")
	TierRegion = unlistedKey[string]("blumfeld.tier.region", null, Rule{},
		"The region of the bucket. Without it, AWS's variables and files decide. If the store names another region, the broker uses that one.")
	TierPathStyle = unlistedKey[bool]("blumfeld.tier.path.style", null, Rule{},
		"Whether the name of the bucket is in the path of a request, instead of its host. Without a value, it is so if an endpoint is given.")
	TierAccessKeyID = unlistedKey[Secret]("blumfeld.tier.access.key.id", null, Rule{},
		"The access key for the bucket. Without it, the credentials come from AWS's variables, files or web identity.")
	TierSecretAccessKey = unlistedKey[Secret]("blumfeld.tier.secret.access.key", null, Rule{},
		"The secret of blumfeld.tier.access.key.id.")
	TierInstanceRole = unlistedKey[bool]("blumfeld.tier.instance.role", "false", Rule{},
		"Whether the broker may ask the metadata service of its EC2 instance for credentials.")
	TierEncryption = unlistedKey[string]("blumfeld.tier.encryption", null, oneOf("AES256", "aws:kms", "aws:kms:dsse"),
		"The server-side encryption that each upload asks for. Without it, that is aws:kms if blumfeld.tier.kms.key.id is set, and otherwise the bucket's default applies.")
	TierKMSKeyID = unlistedKey[string]("blumfeld.tier.kms.key.id", null, Rule{},
		"The KMS key for uploads: its ARN, id or alias. A bucket's policy that names a key needs the ARN.")
)

// checkBucket never repeats a value, because the user may have put credentials into it.
func (v Values) checkBucket() error {
	if text := Tier.Of(v); text != "" {
		if _, err := bucket.ParseAddress(text); err != nil {
			return errorf("--tier (%s): %v", Tier.Name(), err)
		}
	}
	if text := TierEndpoint.Of(v); text != "" {
		if _, err := bucket.ParseEndpoint(text); err != nil {
			return errorf("%s: %v", TierEndpoint.Name(), err)
		}
	}
	if (TierAccessKeyID.Of(v) == "") != (TierSecretAccessKey.Of(v) == "") {
		return errorf("set both %s and %s, or none", TierAccessKeyID.Name(), TierSecretAccessKey.Name())
	}
	if key := TierKMSKeyID.Of(v); strings.ContainsFunc(key, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return errorf("%s contains a line break or another invisible character", TierKMSKeyID.Name())
	} else if key != "" && TierEncryption.Of(v) == "AES256" {
		return errorf("%s=AES256 uses no KMS key: remove it, or %s", TierEncryption.Name(), TierKMSKeyID.Name())
	}
	return nil
}
