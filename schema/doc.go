// Package schema owns the values that the serializers of a schema registry write. It decodes them to JSON. It knows the formats Avro,
// Protobuf and JSON Schema. It must not know where schemas are stored, or how a record is read from a topic.
//
// Such a value begins with the id of its schema, or a header of the record has this id (see [blumfeld/schema/codec]).
//
// Schemas and values can come from an attacker. So there are limits for the depth of a value and for the size of the JSON. A small value
// cannot cost much time or memory, even if it claims to have 2^60 items. The caller of [Parse] limits the size of schemas.
//
// The libraries for Avro decode a value into maps. A value of 4 KB can then need 600 MB, if its schema has a record with thousands of empty
// fields. So the package avro writes the JSON directly, and stops at the limit. For the same reason, the package protobuf decodes messages
// without a library. Only the text of Protobuf schemas is parsed by a library.
package schema
