import { components, type JsonSchema, paths } from '../../messaging/ways/rest.ts';
import { earlyDate, type Field, type Operation, type Shape } from './operation.ts';

/** Returns the endpoints of the OpenAPI document. Their forms with names in the query have the same handlers. */
export function restOperations(): Operation[] {
  const endpoints = Object.values(paths).flatMap((methods) => Object.values(methods));
  return endpoints
    .filter(({ operationId }) => !operationId.endsWith('ByQuery'))
    .map(({ operationId, parameters = [], requestBody }) => {
      const body = requestBody && shapeOf(requestBody.content['application/json'].schema);
      const fields = parameters.map(
        ({ name, schema, required = false }): Field => ({ name, shape: shapeOf(schema), isRequired: required }),
      );
      if (body?.type === 'object') fields.push(...body.fields.filter((one) => !fields.some(isSameAs(one))));
      return { api: 'REST', entry: operationId, isStream: false, fields };
    });
}

/** A member of the body can be an alternative to a header, as `idempotencyKey` is to `Idempotency-Key`. */
function isSameAs(member: Field): (parameter: Field) => boolean {
  return ({ name }) => name.replaceAll('-', '').toLowerCase() === member.name.toLowerCase();
}

function shapeOf(schema: JsonSchema): Shape {
  const { $ref, type, format, items, properties, required = [], additionalProperties } = schema;
  if ($ref !== undefined) return shapeOf(components.schemas[$ref.replace(/.*\//, '')] ?? {});
  if (schema.enum !== undefined) return { type: 'fixed', value: schema.enum[0] };
  if (format === 'date-time') return earlyDate;
  if (items !== undefined) return { type: 'list', item: shapeOf(items) };
  if (properties !== undefined) {
    const fields = Object.entries(properties).map(
      ([name, property]): Field => ({ name, shape: shapeOf(property), isRequired: required.includes(name) }),
    );
    return { type: 'object', fields };
  }
  if (typeof additionalProperties === 'object') return { type: 'map', item: shapeOf(additionalProperties) };
  const types = [type].flat();
  if (types.includes('integer') || types.includes('number')) return { type: 'number' };
  return { type: types.includes('boolean') ? 'flag' : 'text' };
}
