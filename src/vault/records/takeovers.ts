import { Takeover } from '#core/restore/takeover.ts';
import type { Vault } from '#core/vault.ts';
import { getTakeoverKey, getTakeoversPrefix } from '../layout/layout.ts';
import { NotADocument, readDocument } from '../logs/documents.ts';
import { appendRecord, findNewestNumber, toLog } from '../logs/numbered.ts';

export async function recordTakeover(vault: Vault, takeover: Omit<Takeover, 'format' | 'n'>): Promise<Takeover> {
  const build = (n: number) => Takeover.parse({ format: 'ledgerhold/takeover/1', n, ...takeover });
  return (await appendRecord(vault, toLog(getTakeoversPrefix(takeover.node)), build)).value;
}

/** Undefined if the node was never restored into a running one. Rejects with `NotADocument` if the newest is unreadable. */
export async function readNewestTakeover(vault: Vault, node: string): Promise<Takeover | undefined> {
  return (await readTakeoversNewestFirst(vault, node).next()).value ?? undefined;
}

/** The last place other than `to` that has received the node's keys since that time. Rejects with `NotADocument`. */
export async function findOtherHeir(
  vault: Vault,
  node: string,
  since: string,
  to: string,
): Promise<string | undefined> {
  for await (const takeover of readTakeoversNewestFirst(vault, node)) {
    if (takeover.at < since) return undefined;
    if (takeover.to !== to) return takeover.to;
  }
  return undefined;
}

/** Yields a node's takeovers, newest first. Rejects with `NotADocument` when it reaches an unreadable one. */
async function* readTakeoversNewestFirst(vault: Vault, node: string): AsyncGenerator<Takeover, void> {
  const newest = await findNewestNumber(vault, toLog(getTakeoversPrefix(node)));
  for (let n = newest; n > 0; n -= 1) {
    const key = getTakeoverKey(node, n);
    const found = (await readDocument(vault, key, Takeover))?.value;
    if (found?.node !== node || found.n !== n) throw new NotADocument(`${key} is missing or moved`);
    yield found;
  }
}
