import { toCanonicalBytes } from '#core/canonical.ts';
import { toInstant } from '#core/names.ts';
import type { BackupGuard } from '#core/restore/backup-guard.ts';
import { listComponentRestores, type RestoreEntry } from '#core/restore/restore-log.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getAdoptionKey, getAdoptionsPrefix } from '../layout/layout.ts';

/** The `plan` of the `ended` entry by which an operator says that a node has its data. */
export const ADOPTION_PLAN = sha256(toCanonicalBytes('adoptions'));

/**
 * What became of a database around a take-over. The restore log cannot say, because no signing key exists between the
 * loss of an account and the next deployment. All of it is in the key, so readers need only the right to list.
 */
interface AdoptionMark {
  readonly part: string;
  readonly state: string;
  /** For `lost`, the number of the next entry in the restore log. Otherwise, that of the newest set. */
  readonly asOf: number;
}

/** The newest mark of each part. */
export async function readAdoptionMarks(vault: Vault, node: string) {
  const marks = new Map<string, AdoptionMark & { readonly n: number; readonly at: Date }>();
  for await (const { key, modifiedAt: at } of vault.list(getAdoptionsPrefix(node))) {
    const [, n, part, state = '', asOf] = /\/(\d{8})\.([\w-]+)\.(\w+)\.(\d+)\.json$/.exec(key) ?? [];
    if (part !== undefined) marks.set(part, { n: Number(n), part, state, asOf: Number(asOf), at });
  }
  return marks;
}

/** Safe to repeat. */
export async function addAdoptionMark(vault: Vault, node: string, mark: AdoptionMark, by: string): Promise<void> {
  const { part, state, asOf } = mark;
  const last = (await readAdoptionMarks(vault, node)).get(part);
  if (last?.state === state && last.asOf === asOf) return;
  const key = getAdoptionKey(node, (last?.n ?? 0) + 1, `${part}.${state}.${asOf}`);
  await vault.putOnce(key, toCanonicalBytes({ node, by }));
}

/** The pause that lasts while a lost part is not restored, and may therefore be new and empty. */
export async function findAdoptionPause(
  vault: Vault,
  node: string,
  log: readonly RestoreEntry[],
): Promise<BackupGuard['unfinished']> {
  const open = [...(await readAdoptionMarks(vault, node)).values()].filter(({ part, state, asOf }) => {
    const since = log.filter(({ n }) => n >= asOf);
    return (
      state === 'lost' &&
      !since.some(({ act, plan }) => act === 'ended' && plan === ADOPTION_PLAN) &&
      !listComponentRestores(part, since).some(({ undone }) => undone === undefined)
    );
  });
  const lost = open.map(({ part }) => part);
  return open[0] && { at: toInstant(open[0].at), by: '`init --take-over`', plan: ADOPTION_PLAN, lost };
}
