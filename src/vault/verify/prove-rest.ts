import { setId } from '../../core/names.ts';
import { type Finding, violation } from '../../core/proof.ts';
import { RestoreEntry } from '../../core/restore/restore-log.ts';
import { DrillRecord } from '../../core/sets/drill.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { isKeyOf, verifySignature } from '../../io/signatures.ts';
import { HISTORY } from '../chain/history.ts';
import { SeenProgress } from '../copies/seen-progress.ts';
import { type Document, readDocument } from '../documents.ts';
import {
  chainManifestKey,
  drillsPrefix,
  endorsementsIn,
  manifestKey,
  numberOf,
  publicKeyKey,
  signatureKey,
} from '../layout.ts';
import { readLease } from '../leases.ts';
import { manifestOfSlot, SETS } from '../links.ts';
import { orFinding, type ProofContext, SIGNER_UNTRUSTED } from '../prove-links.ts';
import { sideBySide } from '../side-by-side.ts';
import { checkSigned, fingerprintGiven, GIVE_ALL_KEYS, type Trust } from '../trust.ts';

/** Proves that every public key matches its name, every signer's key exists, and trusted endorsements are valid. */
export async function proveKeys(vault: Vault, trust: Trust, signers: ReadonlySet<string>): Promise<Finding[]> {
  const found: Finding[] = [];
  const missing = new Set(signers);
  for await (const { key } of vault.list('keys/')) {
    const bytes = (await vault.get(key)) ?? new Uint8Array();
    const endorsement = endorsementsIn(key);
    if (endorsement === undefined) {
      const fingerprint = /^keys\/([0-9a-f]{64})\.pem$/.exec(key)?.[1];
      if (fingerprint === undefined || !isKeyOf(fingerprint, bytes)) {
        found.push(violation('KEY_CHANGED', key, `${key} does not have the public key in its name`));
      } else missing.delete(fingerprint);
      continue;
    }
    const endorser = trust.get(endorsement.by);
    const pem = await vault.get(publicKeyKey(endorsement.fingerprint));
    if (endorser !== undefined && (pem === undefined || !verifySignature(endorser, pem, bytes))) {
      found.push(violation('ENDORSEMENT_WRONG', key, `${key} is not a signature of ${endorsement.by} over that key`));
    }
  }
  return [
    ...found,
    ...[...missing].map((each) => violation('KEY_MISSING', publicKeyKey(each), `${publicKeyKey(each)} is missing`)),
  ];
}

/** Notes about keys: a successor that signs now, and missing keys. `newest`: signers of the newest manifests. */
export function noteSigners(
  signers: ReadonlySet<string>,
  newest: ReadonlySet<string>,
  trust: Trust,
  publicKeys: readonly string[],
): Finding[] {
  const given = new Set(publicKeys.map(fingerprintGiven));
  const note = (code: string, key: string, text: string): Finding => ({
    level: 'note',
    code,
    about: publicKeyKey(key),
    text,
  });
  const successors = [...newest].filter((key) => trust.has(key) && !given.has(key));
  const unknown = trust.size === 0 ? [] : [...signers].filter((key) => !trust.has(key));
  return [
    ...successors.map((key) =>
      note('SIGNER_SUCCEEDED', key, `${key} signs now: a key that you gave endorses it as its successor`),
    ),
    ...unknown.map((key) => note(SIGNER_UNTRUSTED, key, `no key that you gave endorses ${key}. ${GIVE_ALL_KEYS}`)),
  ];
}

/** What a slot's captures were seen at. */
const SEEN = /^leases\/[^/]+\/[^/]+\/seen\/.+\.json$/;

/**
 * Checks leases for damage. They prove nothing and are not signed. If a lease says that its slot was sealed, but there
 * is no manifest, that is a doubt. `sealed` has the slots with a manifest, as `<node>/<slot>`. Reads only those that are
 * `isNew`.
 */
export async function proveLeases(
  vault: Vault,
  sealed: ReadonlySet<string>,
  isNew: (key: string) => boolean,
): Promise<Finding[]> {
  const found: Finding[] = [];
  let before: { slot: string; n: number } | undefined;
  const keys = (await Array.fromAsync(vault.list('leases/'))).map(({ key }) => key);
  const read = await sideBySide(keys, async (key) => {
    const own: Finding[] = [];
    if (!isNew(key)) return own;
    if (SEEN.test(key)) await orFinding(own, key, () => readDocument(vault, key, SeenProgress));
    if (numberOf(key) === undefined) return own;
    const lease = await orFinding(own, key, () => readLease(vault, key));
    if (lease?.value.state === 'sealed') own.push(...(await proveSealed(vault, key, lease.value.head, sealed)));
    return own;
  });
  for (const [index, key] of keys.entries()) {
    found.push(...(read[index] ?? []));
    const n = numberOf(key);
    const slot = key.slice(0, key.lastIndexOf('/'));
    if (n === undefined) continue;
    if (n !== (before?.slot === slot ? before.n : 0) + 1)
      found.push(violation('LEASE_MISSING', key, `a version before ${key} is missing`));
    before = { slot, n };
  }
  return found;
}

/** The manifest is older than the lease's `sealed`. If it is missing, it was removed, or not copied yet. */
async function proveSealed(vault: Vault, key: string, head: number, sealed: ReadonlySet<string>): Promise<Finding[]> {
  const [, node = '', slot = ''] = key.split('/');
  if (sealed.has(`${node}/${slot}`)) return [];
  // It may have been sealed since the manifests were read. Damage there was reported with the manifests.
  const damage: Finding[] = [];
  const manifest = await orFinding(damage, key, () => sealedAt(vault, { node, slot }, head));
  if (manifest !== undefined || damage.length > 0) return [];
  const text = `${key} says that slot ${slot} was sealed, but its manifest is missing: removed, or not copied yet`;
  return [{ level: 'unknown', code: 'SET_MISSING', about: key, text }];
}

/** A slot's node does not say whether it belongs to sets or to a chain. */
const sealedAt = async (vault: Vault, slot: { readonly node: string; readonly slot: string }, head: number) =>
  (await manifestOfSlot(vault, SETS, slot, head)) ?? (await manifestOfSlot(vault, HISTORY, slot, head));

/** Proves the drills that are `isNew`. */
export async function proveDrills(
  { vault, network, trust }: Pick<ProofContext, 'vault' | 'network' | 'trust'>,
  isNew: (key: string) => boolean,
): Promise<Finding[]> {
  const keys = (await Array.fromAsync(vault.list('drills/'))).map(({ key }) => key);
  const proved = await sideBySide(
    keys.filter((key) => numberOf(key) !== undefined && isNew(key)),
    async (key) => {
      const found: Finding[] = [];
      const drill = await orFinding(found, key, () => readDocument(vault, key, DrillRecord));
      if (drill === undefined) return found;
      return [...(await proveSignature(vault, trust, drill)), ...(await proveDrilledSet(vault, network, drill))];
    },
  );
  return proved.flat();
}

/**
 * Proves the signatures of the log of restores, and the sets that it names. `proveUnsigned` proves the rest of it. No checkpoint
 * covers this log.
 */
export async function proveRestores(vault: Vault, trust: Trust): Promise<Finding[]> {
  const keys = (await Array.fromAsync(vault.list('restores/'))).map(({ key }) => key);
  const proved = await sideBySide(
    keys.filter((key) => numberOf(key) !== undefined),
    async (key) => {
      const entry = await orFinding([], key, () => readDocument(vault, key, RestoreEntry));
      if (entry === undefined) return [];
      return [...(await proveSignature(vault, trust, entry)), ...(await proveRestoredSet(vault, entry))];
    },
  );
  return proved.flat();
}

async function proveSignature(
  vault: Vault,
  trust: Trust,
  { key, value, bytes }: Document<{ readonly signer: string }>,
): Promise<Finding[]> {
  const checked = await checkSigned(vault, trust, value.signer, bytes, (digest) => signatureKey(key, digest));
  if (checked === 'good' || (checked === 'untrusted' && trust.size === 0)) return [];
  return [violation('SIGNATURE_WRONG', key, `${key} has no good signature by a trusted key (${checked})`)];
}

async function proveDrilledSet(
  vault: Vault,
  network: string | undefined,
  { key, value }: Document<DrillRecord>,
): Promise<Finding[]> {
  if (network !== undefined && value.network !== network)
    return [violation('DRILL_WRONG', key, `${key} is about the network ${value.network}, not ${network}`)];
  if (key.startsWith(drillsPrefix(value.node))) return proveNamedSet(vault, key, value, 'DRILL_WRONG');
  return [violation('DRILL_WRONG', key, movedText(key, value))];
}

async function proveRestoredSet(vault: Vault, { key, value }: Document<RestoreEntry>): Promise<Finding[]> {
  const { node, set, manifest } = value;
  if (set === undefined && manifest === undefined) return [];
  return proveNamedSet(vault, key, { node, set: set ?? 'no set', manifest }, 'RESTORE_WRONG');
}

interface NamedSet {
  readonly node: string;
  readonly set: string;
  readonly manifest: string | undefined;
}

const movedText = (key: string, { set, node }: NamedSet): string =>
  `${key} is about ${set} of ${node}: moved, or not written by this software`;

/** Whoever removes a node's manifests leaves the drills and restores that name them. */
async function proveNamedSet(vault: Vault, key: string, named: NamedSet, code: string): Promise<Finding[]> {
  const { node, set, manifest } = named;
  const seq = Number(set.slice(node.length + 1));
  if (set !== setId(node, seq)) return [violation(code, key, movedText(key, named))];
  // A chain can be restored in a test, too.
  const there = await Promise.all([manifestKey(node, seq), chainManifestKey(node, seq)].map((each) => vault.get(each)));
  const digests = there.flatMap((bytes) => (bytes === undefined ? [] : [sha256(bytes)]));
  if (digests.length === 0) {
    const text = `${key} names the manifest of ${set}, which is missing: removed, or not copied yet`;
    return [{ level: 'unknown', code: 'SET_MISSING', about: key, text }];
  }
  if (digests.some((digest) => digest === manifest)) return [];
  return [violation(code, key, `${key} is about another manifest of ${set} than the one here`)];
}
