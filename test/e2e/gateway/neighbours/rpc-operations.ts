import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { publishedServices } from '../../messaging/ways/rpc.ts';
import type { Field, Operation, Shape } from './operation.ts';

/** A `google.protobuf.Value` that contains a text. */
const textValue = objectOf({
  kind: objectOf({ case: { type: 'fixed', value: 'stringValue' }, value: { type: 'text' } }),
});

/** Returns the methods of the proto files. */
export async function rpcOperations(): Promise<Operation[]> {
  return (await publishedServices()).flatMap((service) =>
    service.methods.map(({ name, methodKind, input }) => ({
      api: 'RPC',
      entry: `${service.name}/${name}`,
      isStream: methodKind !== 'unary',
      fields: fieldsOf(input),
    })),
  );
}

/** Protobuf has no required fields. Enumerations and lists count as such, because their defaults ask for nothing. */
function fieldsOf({ fields }: DescMessage): Field[] {
  return fields.map((field) => ({
    name: field.localName,
    shape: shapeOf(field),
    isRequired: field.fieldKind === 'enum' || field.fieldKind === 'list' || field.localName === 'message',
  }));
}

function shapeOf(field: DescField): Shape {
  const item = itemOf(field);
  return field.fieldKind === 'list' || field.fieldKind === 'map' ? { type: field.fieldKind, item } : item;
}

function itemOf({ message, enum: enumeration, scalar }: DescField): Shape {
  if (message?.typeName === 'google.protobuf.Value') return textValue;
  if (message !== undefined) return { type: 'object', fields: fieldsOf(message) };
  // The first member means "unspecified".
  if (enumeration !== undefined) return { type: 'fixed', value: enumeration.values[1]?.number };
  if (scalar === ScalarType.STRING) return { type: 'text' };
  return { type: scalar === ScalarType.BOOL ? 'flag' : 'number' };
}

function objectOf(shapes: Readonly<Record<string, Shape>>): Shape {
  return { type: 'object', fields: Object.entries(shapes).map(([name, shape]) => ({ name, shape, isRequired: true })) };
}
