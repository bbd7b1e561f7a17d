import { randomUUID } from 'node:crypto';
import {
  CreateSecretCommand,
  type CreateSecretCommandInput,
  DescribeSecretCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager';
import { mockClient } from 'aws-sdk-client-mock';

interface Version {
  readonly value: string;
  readonly stages: Set<string>;
}
type Versions = Map<string, Version>;

/** Behaves as `secrets-manager.md` says. */
export function createFakeSecretsManager() {
  const client = new SecretsManagerClient({ region: 'eu-central-1' });
  const secrets = new Map<string, Versions>();
  const getVersions = (id = ''): Versions => secrets.get(id) ?? throwServiceError('ResourceNotFoundException', id);
  const deleted = new Set<string>();
  const getWritableVersions = (id = ''): Versions =>
    deleted.has(id) ? throwServiceError('InvalidRequestException', id) : getVersions(id);
  const mock = mockClient(client);

  mock.on(CreateSecretCommand).callsFake(({ Name = '', ...input }: CreateSecretCommandInput) => {
    const { token, value } = validateSecretInput(input);
    if (secrets.has(Name)) throwServiceError('ResourceExistsException', Name);
    secrets.set(Name, new Map([[token, { value, stages: new Set(['AWSCURRENT']) }]]));
  });
  mock.on(PutSecretValueCommand).callsFake((input) => {
    const { token, value } = validateSecretInput(input);
    const versions = getWritableVersions(input.SecretId);
    const before = versions.get(token);
    if (before !== undefined && before.value !== value) throwServiceError('ResourceExistsException', token);
    if (before !== undefined) return;
    const stages: string[] = input.VersionStages ?? ['AWSCURRENT'];
    if (versions.size === 0) stages.push('AWSCURRENT');
    versions.set(token, { value, stages: new Set() });
    for (const stage of stages) moveStage(versions, stage, token);
  });
  mock.on(DescribeSecretCommand).callsFake(({ SecretId }) => {
    const staged = [...getVersions(SecretId)].filter(([, { stages }]) => stages.size > 0);
    const gone = deleted.has(SecretId) ? { DeletedDate: new Date(0) } : {};
    if (staged.length === 0) return gone;
    return { ...gone, VersionIdsToStages: Object.fromEntries(staged.map(([id, { stages }]) => [id, [...stages]])) };
  });
  mock.on(UpdateSecretVersionStageCommand).callsFake((input) => {
    const versions = getWritableVersions(input.SecretId);
    if (!versions.has(input.MoveToVersionId)) throwServiceError('ResourceNotFoundException', input.MoveToVersionId);
    const holder = [...versions].find(([, { stages }]) => stages.has(input.VersionStage))?.[0];
    if (holder !== undefined && holder !== input.RemoveFromVersionId)
      throwServiceError('InvalidParameterException', holder);
    moveStage(versions, input.VersionStage, input.MoveToVersionId);
  });

  /** A secret made elsewhere, such as by a stack: with no version yet. */
  const addEmpty = (name: string) => secrets.set(name, new Map());
  /** Adds a secret with a first version, as a stack does if its template has a value. */
  const add = (name: string, value: string) =>
    secrets.set(name, new Map([[randomUUID(), { value, stages: new Set(['AWSCURRENT']) }]]));
  const scheduleDeletion = (name: string) => deleted.add(name);
  const stagesOf = (name: string, id: string) => [...(secrets.get(name)?.get(id)?.stages ?? [])].sort();
  const valueOf = (name: string, id: string): unknown => JSON.parse(secrets.get(name)?.get(id)?.value ?? 'null');
  const countOf = (name: string) => secrets.get(name)?.size ?? 0;
  const labelsOf = (name: string) =>
    [...(secrets.get(name)?.values() ?? [])].flatMap(({ stages }) => [...stages]).sort();
  const holderOf = (name: string, stage: string) =>
    [...(secrets.get(name) ?? [])].find(([, { stages }]) => stages.has(stage))?.[0] ?? '';
  const currentTextOf = (name: string) => secrets.get(name)?.get(holderOf(name, 'AWSCURRENT'))?.value;
  return {
    client,
    mock,
    currentTextOf,
    add,
    addEmpty,
    scheduleDeletion,
    labelsOf,
    holderOf,
    stagesOf,
    valueOf,
    countOf,
  };
}

function moveStage(versions: Versions, stage: string, to: string): void {
  for (const [id, { stages }] of versions) {
    if (!stages.delete(stage) || stage !== 'AWSCURRENT' || id === to) continue;
    for (const other of versions.values()) other.stages.delete('AWSPREVIOUS');
    stages.add('AWSPREVIOUS');
  }
  versions.get(to)?.stages.add(stage);
}

function validateSecretInput({
  ClientRequestToken: token = '',
  SecretString: value = '',
}: Partial<CreateSecretCommandInput>) {
  if (token.length < 32 || token.length > 64) throwServiceError('ValidationException', token);
  if (Buffer.byteLength(value) > 65_536) throwServiceError('ValidationException', `Value '${value}' is too long`);
  return { token, value };
}

function throwServiceError(name: string, message: string): never {
  throw Object.assign(new Error(message), { name });
}
