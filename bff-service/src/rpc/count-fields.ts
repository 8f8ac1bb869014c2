import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** How the decoder reads a field. `inside` is set if the field has nested fields. */
interface Shape {
  readonly wireType: WireType;
  readonly inside?: Shapes;
}
type Shapes = (fieldNumber: number) => Shape | undefined;

/** The scalars of our requests that are not varints. No request has a packed list. */
const wireTypes = new Map<ScalarType | undefined, WireType>([
  [ScalarType.STRING, WireType.LengthDelimited],
  [ScalarType.BYTES, WireType.LengthDelimited],
  [ScalarType.DOUBLE, WireType.Bit64],
]);

/**
 * Counts the fields of a binary message at all levels without decoding it, and stops above `limit`. Throws
 * `BAD_REQUEST` for a malformed message: the decoder ignores wire types, and would find fields that were not counted.
 */
export function countFields(bytes: Uint8Array, schema: DescMessage, limit: number): number {
  try {
    return countIn(bytes, shapesOf(schema), limit);
  } catch (cause) {
    throw new GrapevineError('BAD_REQUEST', `Expected a ${schema.typeName} in the binary format.`, { cause });
  }
}

function countIn(bytes: Uint8Array, shapes: Shapes, limit: number): number {
  const reader = new BinaryReader(bytes);
  let count = 0;
  for (; reader.pos < reader.len && count <= limit; count++) {
    const [number, found] = reader.tag();
    const { wireType = found, inside } = shapes(number) ?? {};
    if (found !== wireType || found === WireType.StartGroup) throw new TypeError(`Found the wire type ${found}.`);
    if (inside === undefined) reader.skip(found);
    else count += countIn(reader.bytes(), inside, limit - count - 1);
  }
  return count;
}

function shapesOf({ fields }: DescMessage): Shapes {
  return (number) => {
    const field = fields.find((one) => one.number === number);
    if (field?.fieldKind !== 'map') return field && shapeOf(field);
    const entry = [undefined, shapeOf({ scalar: field.mapKey, message: undefined }), shapeOf(field)];
    return { wireType: WireType.LengthDelimited, inside: (place) => entry[place] };
  };
}

function shapeOf({ scalar, message }: Pick<DescField, 'scalar' | 'message'>): Shape {
  if (message === undefined) return { wireType: wireTypes.get(scalar) ?? WireType.Varint };
  return { wireType: WireType.LengthDelimited, inside: shapesOf(message) };
}
