/** Stores validators' keys from Secrets Manager as records of a node's files, on AWS and on one machine. */

import { Readable } from 'node:stream';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ChainAgreement } from '#core/chain/chain.ts';
import { type FileContents, formatNodeId, type StoredNodeFile } from '#core/chain/identity.ts';
import {
  BINARY_MARK,
  formatKeySecretProblem,
  isKeySecretRecord,
  type KeySecretProblem,
  KeySecretProblems,
  type SecretVersion,
} from '#core/chain/key-secrets.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { fetchValidatorTest } from '#protocols/ethereum/nodes/node-id.ts';
import { findNodeKeys } from '#protocols/ethereum/nodes/node-key.ts';
import { resolveTrustedKeys } from '../logs/trust.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';
import {
  appendIdentityRecord,
  listCurrentRecords,
  NODE_FILES,
  NODE_IDS,
  readIdentityLog,
  readIdentityRecords,
} from './identity.ts';
import { recordNodeFileAccess } from './node-file-access.ts';
import type { SealEvidencePorts } from './seal-evidence.ts';

export interface KeySecrets {
  readonly arns: readonly string[];
  /** Only these can decrypt a key. No KMS key can, so no role of the deployment does. */
  readonly recipients: readonly string[];
  /** Takes one request. An error is `external` if it may pass, and never contains the value. */
  readonly read: (arn: string) => Promise<SecretVersion>;
}

export interface KeySecretPorts extends SealEvidencePorts {
  readonly keySecrets?: KeySecrets | undefined;
}

interface Validators {
  /** By their names in the config. */
  readonly ids: Readonly<Record<string, string>>;
  /** Undefined if the chain's headers do not list its validators. */
  readonly isListed: (id: string) => boolean | undefined;
}

interface Job extends Pick<ChainAgreement, 'network' | 'node'> {
  readonly recipients: readonly string[];
  readonly validators: Validators;
  readonly records: readonly StoredNodeFile[];
  /** Those that no unreadable record can have replaced. */
  readonly current: readonly StoredNodeFile[];
}

export const openKeySecretProblems = (
  vault: Vault,
  node: string,
  keys: StatePlace['keys'],
): TaskState<KeySecretProblems> => openTaskState({ vault, name: `${node}.key-secrets`, keys }, KeySecretProblems, null);

/** A run whose validators have not agreed has no evidence. */
type Run = Pick<ChainAgreement, 'network' | 'node'> & Partial<Pick<ChainAgreement, 'evidence'>>;

/** Stores each key that has changed. A failure only warns, because the run's result does not depend on it. */
export async function storeKeySecrets(run: Run, source: ChainSource, ports: KeySecretPorts): Promise<void> {
  const { keySecrets, vault, signer, warn } = ports;
  if (keySecrets === undefined || keySecrets.arns.length === 0) return;

  try {
    const { network, node } = run;
    const keys = [await signer.fingerprint(), ...((await ports.readPublicKeys?.()) ?? [])];
    const log = await readIdentityLog(vault, NODE_FILES, node, keys);
    const job: Job = {
      network,
      node,
      recipients: keySecrets.recipients,
      validators: await readValidators(run, source, keys, ports),
      records: log.records,
      current: listCurrentRecords(log),
    };

    const problems = await storeAll(keySecrets, job, ports);
    for (const problem of problems) warn?.(formatKeySecretProblem(problem));

    const trust = await resolveTrustedKeys(vault, keys);
    await openKeySecretProblems(vault, node, { trust, signer, network }).update(() => problems);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn?.(`the validators’ keys may not be backed up: ${error.message}. ${error.remedy}`);
  }
}

async function readValidators(
  { node, evidence }: Run,
  { monitor }: ChainSource,
  keys: readonly string[],
  { vault, signal, warn }: KeySecretPorts,
): Promise<Validators> {
  const recorded = (await readIdentityRecords(vault, NODE_IDS, node, keys)).at(-1)?.ids ?? {};
  const names = evidence?.answers.map(({ validator }): string => validator) ?? Object.keys(recorded);
  const ids = Object.fromEntries(Object.entries(recorded).filter(([name]) => names.includes(name)));

  const isListed = await readOrElse(
    async () => fetchValidatorTest(monitor, evidence?.end.number ?? (await monitor.fetchHead(signal)), signal),
    (failure) => {
      warn?.(`the keys were not compared with the chain’s validators: ${failure.message}`);
      return () => undefined;
    },
  );
  return { ids, isListed };
}

/** Reads side by side, and writes in turn, because each record takes the next version. */
async function storeAll({ arns, read }: KeySecrets, job: Job, ports: KeySecretPorts): Promise<KeySecretProblem[]> {
  const readOne = async (arn: string) => ({ arn, found: await read(arn).catch(keepOurError) });
  const problems: KeySecretProblem[] = [];

  for (const { arn, found } of await mapConcurrent(arns, readOne)) {
    const outcome = found instanceof Error ? found : await storeIfChanged(arn, found, job, ports).catch(keepOurError);
    if (outcome !== undefined) problems.push(outcome instanceof Error ? toFailure(arn, outcome, job) : outcome);
  }

  return problems;
}

function keepOurError(error: unknown): LedgerholdError {
  if (error instanceof LedgerholdError) return error;
  throw error;
}

function toFailure(arn: string, { kind, message, remedy }: LedgerholdError, { records }: Job): KeySecretProblem {
  const isStored = records.some(({ path }) => path === arn);
  const state = isStored ? `the backup of the key in ${arn} may be outdated` : `no backup has the key in ${arn}`;

  return { kind: isStored && kind === 'external' ? 'unchecked' : 'not-stored', text: `${state}: ${message}`, remedy };
}

/**
 * Writes a record with the whole value for each validator whose key is in it. Resolves to a problem if the secret has
 * no validator's key. It is stored all the same.
 */
async function storeIfChanged(
  arn: string,
  secret: SecretVersion,
  job: Job,
  ports: KeySecretPorts,
): Promise<KeySecretProblem | undefined> {
  const { network, node, recipients } = job;
  const keys = identifyKeys(secret.value, job);
  const owned = keys.filter(({ owner }) => owner !== undefined);

  // It covers no part of the value, so a reader of the vault can test no guess against it.
  const form = secret.isBinary === true ? [BINARY_MARK] : [];
  const mac = sha256(toCanonicalBytes([arn, secret.versionId, recipients.toSorted(), ...form]));

  // A secret may return to an earlier version, so only its last records count.
  const ofSecret = job.current.filter(({ path }) => path === arn);
  const current = ofSecret.slice(ofSecret.findLastIndex((each) => each.mac !== mac) + 1);

  for (const { id, owner } of owned.length > 0 ? owned : [{ id: keys[0]?.id, owner: undefined }]) {
    if (current.some((each) => owner === undefined || each.owner === owner)) continue;

    await appendIdentityRecord(ports, NODE_FILES, {
      format: 'ledgerhold/chain-node-file/1',
      network,
      node,
      owner: owner ?? '',
      path: arn,
      // Not `id`, which marks a key file that a recovery puts into a node's folder as it is.
      ...(id !== undefined && { hasKeyOf: id }),
      isOwnedByRoot: false,
      encoding: 'age',
      data: await encryptValue(secret, recipients),
      mac,
    });
  }

  await recordNodeFileAccess(ports, { network, node, mac, kind: 'recipient', keys: recipients });

  return owned.length === 0 ? describeUnmatched(arn, keys[0]?.id) : undefined;
}

interface IdentifiedKey {
  readonly id: string;
  /** The validator's name in the config, or else its id. Undefined if no validator is known to have the key. */
  readonly owner: string | undefined;
}

function identifyKeys(value: Uint8Array, { validators: { ids, isListed }, records }: Job): IdentifiedKey[] {
  const found = new Set(findNodeKeys(value, Object.values(ids)).map(({ id }) => id));

  return Array.from(found, (id) => {
    const name = Object.keys(ids).find((each) => ids[each] === id);
    const wasListed = records.some(({ owner }) => owner === id);
    const isValidator = isListed(id) ?? (name !== undefined || wasListed);
    return { id, owner: isValidator ? (name ?? id) : undefined };
  });
}

function describeUnmatched(arn: string, id: string | undefined): KeySecretProblem {
  const why =
    id === undefined ? 'it holds no key in a known form' : `no validator is known by its id ${formatNodeId(id)}`;
  const remedy = 'Check that `restore.keySecrets` names the secrets from which the validators take their keys.';

  return { kind: 'unmatched', text: `${arn} is backed up, but ${why}`, remedy };
}

async function encryptValue({ value, isBinary }: SecretVersion, recipients: readonly string[]): Promise<string> {
  // Most chains name no secret, and their backups need not load age.
  const { encryptToRecipients } = await import('#io/crypto/age.ts');
  const files: FileContents = { '': Buffer.from(value).toString('base64') };
  if (isBinary === true) files[BINARY_MARK] = '';
  const contents = Buffer.from(JSON.stringify(files));

  return (await readAllBytes(encryptToRecipients(Readable.from([contents]), recipients))).toString('base64');
}

/** The versions of each stored key, oldest first: by secret, and by node for `restore.keyFile`. */
export function groupStoredKeys(records: readonly StoredNodeFile[]): StoredNodeFile[][] {
  const keys = records.filter((each) => isKeySecretRecord(each) || each.id !== undefined);
  return [...Map.groupBy(keys, (each) => (isKeySecretRecord(each) ? each.path : each.owner)).values()];
}
