import { toCanonicalBytes } from '#core/canonical.ts';
import { HOLD_STATEMENTS_PREFIX, HoldStatement } from '#core/sets/hold.ts';
import type { KeyHistory, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { forwardVault } from '../access/forward.ts';
import { readSmallObject } from '../access/get-small.ts';
import { getVersionTime, hashVersion, listKeyHistories } from '../access/versions.ts';
import { getSignatureKey } from '../layout/layout.ts';
import { NotADocument, putSigned, readDocument, readIfIntact } from '../logs/documents.ts';
import { isSignedByTrustedKey, type SigningPorts, type Trust } from '../logs/trust.ts';

const toId = (digest: string): string => digest.slice(0, 16);

export const getHoldStatementName = ({ node, act }: HoldStatement, digest: string): string =>
  `${node}/${act}-${toId(digest)}.json`;

export interface StoredStatement extends HoldStatement {
  readonly id: string;
  /** Whether a trusted key has signed it. A hold counts without that, and a release does not. */
  readonly isTrusted: boolean;
  /** When the store received it or its signature, whichever was later. */
  readonly receivedAt: Date;
  /** The hold was deleted or overwritten, and only the bucket's versions have it. */
  readonly isEarlierVersion?: true;
}

/** Resolves to the statement's id. */
export async function putHoldStatement({ vault, signer }: SigningPorts, statement: HoldStatement): Promise<string> {
  const digest = sha256(toCanonicalBytes(statement));
  await putSigned(vault, signer, HOLD_STATEMENTS_PREFIX + getHoldStatementName(statement, digest), statement);
  return toId(digest);
}

/**
 * All holds and releases of a node, oldest first. Leaves out a release that cannot be read. Rejects with `NotADocument`
 * or `UnknownFormat` if a hold cannot be read, because nobody knows which backup it protects.
 */
export async function readHoldStatements(vault: Vault, node: string, trust: Trust): Promise<StoredStatement[]> {
  const listed = await Array.fromAsync(listKeyHistories(vault, `${HOLD_STATEMENTS_PREFIX}${node}/`));
  const times = new Map(listed.map(({ key, versions }) => [key, getVersionTime(versions[0])]));
  const documents = listed.filter(({ key }) => /\/(hold|release)-[0-9a-f]{16}\.json$/.test(key));
  const statements = await mapConcurrent(documents, async (history): Promise<StoredStatement[]> => {
    const { key } = history;
    const isHold = /\/hold-[^/]+$/.test(key);
    const earlier = isHold ? await viewEarlierVersion(vault, history) : undefined;
    const stored = await (isHold ? readDocument : readIfIntact)(earlier ?? vault, key, HoldStatement);
    if (stored === undefined) return [];
    if (key !== HOLD_STATEMENTS_PREFIX + getHoldStatementName(stored.value, stored.sha256)) {
      if (!isHold) return [];
      throw new NotADocument(`${key} has changed since it was stored`, 'Put it back from another copy of the vault.');
    }
    const receivedAt = new Date(Math.max(times.get(key) ?? 0, times.get(getSignatureKey(key, stored.sha256)) ?? 0));
    const isTrusted = await isSignedByTrustedKey(vault, trust, stored);
    return [
      { ...stored.value, id: toId(stored.sha256), isTrusted, receivedAt, ...(earlier && { isEarlierVersion: true }) },
    ];
  });
  return statements.flat().sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}

/** A view in which a hold that was deleted or overwritten has the version whose digest is in its name. */
async function viewEarlierVersion(vault: Vault, { key, versions: all }: KeyHistory): Promise<Vault | undefined> {
  const { versions } = vault;
  if (versions === undefined || all.length === 1) return undefined;
  const [current] = all;
  // Junk comes after the original, however much of it there is.
  const oldestFirst = all.toReversed().filter(({ isDeleteMarker }) => !isDeleteMarker);
  for (const version of new Set([...oldestFirst.filter((each) => each === current), ...oldestFirst])) {
    if (!key.endsWith(`-${toId(await hashVersion(versions, version))}.json`)) continue;
    if (version === current) return undefined;
    const read: Vault['read'] = (_, range) => versions.read(version, range);
    return { ...forwardVault(vault), get: (name, limit) => readSmallObject(read, name, limit) };
  }
  return undefined;
}
