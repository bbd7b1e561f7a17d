import type { Result, VaultRole } from '#core/evidence/record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getRecipients } from '#core/sets/recipients.ts';
import type { FileCheck, Vault } from '#core/vault.ts';
import { mapNodes } from '../access/concurrency.ts';
import { readChunksOrAddFinding } from '../files/verify-files.ts';
import { getAttemptPrefix } from '../layout/layout.ts';
import { isKeyOfKind, RUN_KINDS } from '../layout/parse-key.ts';
import { readUndeletedSets } from '../sets/files.ts';
import { readKeptSetsNewestFirst } from '../sets/kept.ts';

const CHAIN_FILE = /^chain\/[^/]+\/[^/]+-block-(\d+)-(\d+)(?:-\d+)?\.rlp[^/]*$/;

/** What checks of single files say about the kept backups and the chains of a vault, by node. */
export async function toResultsByNode(vault: Vault, role: VaultRole, checks: readonly FileCheck[]) {
  const ofBackups = checks.filter(({ file }) => file.startsWith('sets/') || CHAIN_FILE.test(file));
  const byNode = Map.groupBy(ofBackups, ({ file }) => file.split('/')[1] ?? '');

  const results = await mapNodes(byNode, async ([node, ofNode]): Promise<[string, Result[]]> => {
    const { chain = [], sets = [] } = Object.groupBy(ofNode, ({ file }) => (CHAIN_FILE.test(file) ? 'chain' : 'sets'));
    return [node, [...toChainResults(role, chain), ...(await toSetResults(vault, role, node, sets))]];
  });
  return new Map(results);
}

const toDamageResults = (vault: VaultRole, checks: readonly FileCheck[], seq?: number): Result[] =>
  checks.flatMap((check) =>
    check.outcome === 'damaged'
      ? { kind: 'damaged', vault, ...(seq !== undefined && { seq }), file: check.file, text: check.text }
      : [],
  );

/** Files that follow each other give one result, because a chain may have a hundred thousand. */
function toChainResults(vault: VaultRole, checks: readonly FileCheck[]): Result[] {
  const whole = checks.flatMap(({ file, outcome }) => {
    const [, from, to] = CHAIN_FILE.exec(file) ?? [];
    return outcome === 'whole' ? { file, from: Number(from), to: Number(to) } : [];
  });
  const reads: { kind: 'read'; vault: VaultRole; blocks: [number, number]; files: string[] }[] = [];
  for (const { file, from, to } of whole.toSorted((a, b) => a.from - b.from)) {
    const last = reads.at(-1);
    if (last === undefined || from > last.blocks[1] + 1) {
      reads.push({ kind: 'read', vault, blocks: [from, to], files: [file] });
    } else {
      last.blocks[1] = Math.max(last.blocks[1], to);
      last.files.push(file);
    }
  }
  return [...reads, ...toDamageResults(vault, checks)];
}

async function toSetResults(vault: Vault, role: VaultRole, node: string, checks: readonly FileCheck[]) {
  if (checks.length === 0) return [];
  const byFile = Map.groupBy(checks, ({ file }) => file);
  const byAttempt = Map.groupBy(checks, ({ file }) => `${file.split('/').slice(0, 5).join('/')}/`);
  const unmatched = new Set([...byAttempt.keys()].filter((prefix) => isKeyOfKind(prefix, ...RUN_KINDS)));
  const results: Result[] = [];
  for await (const { manifest } of (role === 'first' ? readKeptSetsNewestFirst : readUndeletedSets)(vault, node)) {
    const { value } = manifest;
    const prefix = getAttemptPrefix(node, value.slot, value.fence);
    if (unmatched.delete(prefix)) {
      const files = await listBackupFiles(vault, value);
      const own = [...new Set([...(byAttempt.get(prefix) ?? []), ...files.flatMap((file) => byFile.get(file) ?? [])])];
      const damage = toDamageResults(role, own, value.seq);
      const isRead = files.every((file) => byFile.get(file)?.some(({ outcome }) => outcome === 'whole'));
      const read: Result[] =
        isRead && damage.length === 0 ? [{ kind: 'read', vault: role, seq: value.seq, files }] : [];
      // Oldest first: of backups with the same recipients, the newest has the last word.
      results.unshift(...read, ...damage, ...toKeyResults(value, own));
    }
    if (unmatched.size === 0) break;
  }
  return results;
}

/** The keys of a backup's artifacts and of their chunks. */
export async function listBackupFiles(vault: Vault, { components }: Manifest): Promise<string[]> {
  const artifacts = components.flatMap((component) => component.artifacts);
  const chunks = await Promise.all(artifacts.map((artifact) => readChunksOrAddFinding(vault, artifact, [])));
  return [...artifacts, ...chunks.flat()].map(({ key }) => key);
}

function toKeyResults(manifest: Manifest, checks: readonly FileCheck[]): Result[] {
  const { seq } = manifest;
  const opening = checks.find((check) => check.outcome === 'opened');
  // A file whose header is damaged seems to have other recipients. Then the key opens the others.
  if (opening === undefined && !checks.some(({ outcome }) => outcome === 'locked')) return [];
  const opened = opening !== undefined;
  const named = getRecipients(manifest);
  if (named !== undefined) return [{ kind: 'key', seq, recipients: named, opened }];
  // The key shows a recipient that an older receipt does not name.
  const [recipients, another] = opening?.recipients ?? [];
  const isShown = recipients !== undefined && another === undefined;
  return [{ kind: 'key', seq, opened }, ...(isShown ? [{ kind: 'key', seq, recipients, opened } as const] : [])];
}
