import { type DescFile, type DescService, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { Code, type ServiceImpl } from '@connectrpc/connect';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import type {
  ServerReflection,
  ServerReflectionRequest,
  ServerReflectionResponseSchema,
} from './generated/grpc/reflection/v1/reflection_pb.ts';

type MessageResponse = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']>;

/**
 * Milliseconds between two lookups of all callers together. A lookup takes up to a millisecond, and a stream can ask
 * for any number without a token. A tool needs a few dozen.
 */
const lookupGapMs = 10;

/** `grpc.reflection`: returns the schema of `services` to tools such as grpcurl. */
export function reflectionService(services: readonly DescService[]): ServiceImpl<typeof ServerReflection> {
  const files = new Map<string, DescFile>();
  const addFile = (file: DescFile): void => {
    files.set(file.proto.name, file);
    for (const dependency of file.dependencies) addFile(dependency);
  };
  for (const { file } of services) addFile(file);
  const filesBySymbol = new Map<string, DescFile>();
  for (const file of files.values()) {
    for (const { typeName } of nestedTypes(file)) filesBySymbol.set(typeName, file);
  }
  const respond = ({ messageRequest: { case: kind, value } }: ServerReflectionRequest): MessageResponse => {
    switch (kind) {
      case 'listServices':
        return {
          case: 'listServicesResponse',
          value: { service: services.map(({ typeName }) => ({ name: typeName })) },
        };
      case 'fileByFilename':
        return fileResponse(files.get(value), value);
      case 'fileContainingSymbol':
        // The symbol can also be a method or a field.
        return fileResponse(filesBySymbol.get(value) ?? filesBySymbol.get(value.replace(/\.\w+$/, '')), value);
      case 'allExtensionNumbersOfType':
        return filesBySymbol.has(value)
          ? { case: 'allExtensionNumbersResponse', value: { baseTypeName: value } }
          : notFound(value);
      default:
        return notFound('such extension');
    }
  };
  const lookups = new Turns(1);
  return {
    async *serverReflectionInfo(requests, { signal }) {
      for await (const request of requests) {
        await lookups.run('all', () => pause(lookupGapMs, signal));
        if (signal.aborted) return;
        yield { validHost: request.host, originalRequest: request, messageResponse: respond(request) };
      }
    },
  };
}

/** Returns the file with all files that it imports, so that one response is enough. */
function fileResponse(file: DescFile | undefined, name: string): MessageResponse {
  if (file === undefined) return notFound(name);
  const needed = new Set<DescFile>();
  const add = (one: DescFile): void => {
    needed.add(one);
    for (const dependency of one.dependencies) add(dependency);
  };
  add(file);
  const fileDescriptorProto = [...needed].map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto));
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}

function notFound(name: string): MessageResponse {
  return { case: 'errorResponse', value: { errorCode: Code.NotFound, errorMessage: `There is no ${name}.` } };
}
