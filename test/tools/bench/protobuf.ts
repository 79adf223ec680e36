/** Just enough of protocol buffers to call etcd: fields that are numbers, bytes or messages. */

const VARINT = 0;
const LENGTH_DELIMITED = 2;

/** Encodes a message whose fields 1, 2 and so on are these strings. */
export function encodeMessage(...fields: readonly string[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field, index) => {
      const bytes = Buffer.from(field);
      const tag = ((index + 1) << 3) | LENGTH_DELIMITED;
      return [Buffer.from([...encodeVarint(tag), ...encodeVarint(bytes.length)]), bytes];
    }),
  );
}

function encodeVarint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...encodeVarint(value >>> 7)];
}

/** Returns the bytes of a field, or none if it is absent. A number stays encoded. */
export function readField(message: Buffer, fieldNumber: number): Buffer {
  let offset = 0;
  const readVarint = (): number => {
    const byte = message.readUInt8(offset++);
    return byte < 0x80 ? byte : (byte & 0x7f) + 0x80 * readVarint();
  };
  while (offset < message.length) {
    const tag = readVarint();
    const length = (tag & 7) === VARINT ? null : readVarint();
    const start = offset;
    if (length === null) readVarint();
    else offset += length;
    if (tag >> 3 === fieldNumber) return message.subarray(start, offset);
  }
  return Buffer.alloc(0);
}
