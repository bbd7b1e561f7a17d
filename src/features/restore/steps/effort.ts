import { queryWithFallback } from '../../../core/errors.ts';
import { formatBytes } from '../../../core/format-bytes.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { sumNotedBytes } from '../../../core/sets/noted-bytes.ts';
import { EndReceipt } from '../../../core/sets/receipts.ts';
import { formatSeconds } from '../../../core/time/format-seconds.ts';
import type { Vault } from '../../../core/vault.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { readDocument } from '../../../vault/documents.ts';
import { readManifest } from '../../../vault/manifests.ts';
import { findNewestPassedDrill } from '../../../vault/sets/drills.ts';
import { findNewestManifest } from '../../../vault/sets/newest.ts';
import { resolveTrustedKeys } from '../../../vault/trust.ts';
import type { StepSource } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';

/** A cautious rate for rows and indexes together, until a test has measured one. */
const GUESSED_BYTES_PER_SECOND = 20e6;

/** A line for each node, with the size of its databases and the time that they will take. No fault here stops a restore. */
export async function describeEffort(source: StepSource, nodes: readonly RecoveredNode[]): Promise<string[]> {
  if (source.testFolder !== undefined) return [];
  const lines = await mapConcurrent(nodes, (node) => queryWithFallback(() => describeNode(source, node), undefined));
  return lines.flatMap(({ answer }) => answer ?? []);
}

async function describeNode({ ctx, vault }: StepSource, { name, parts, sets }: RecoveredNode): Promise<string> {
  // A restore by the log has no backup of its own.
  const { components = [] } = sets[0]?.manifest ?? (await findNewestManifest(vault, name)) ?? {};
  const bytes = await sumDatabaseBytes(
    vault,
    components.filter((each) => parts.some(({ component }) => component === each.component)),
  );
  const size =
    bytes === 0 ? `The backups of ${name} do not give its size` : `${name} has ${formatBytes(bytes)} to restore`;
  const expect = (seconds: number) =>
    `${size}. Expect about ${formatSeconds(seconds < 120 ? Math.ceil(seconds) : 60 * Math.round(seconds / 60))}`;
  const drill = await findNewestPassedDrill(vault, name, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  if (drill === undefined) {
    if (bytes === 0) return `${size}, and no restore test has measured how long it takes.`;
    return `${expect(bytes / GUESSED_BYTES_PER_SECOND)}: a guess, since no restore test has measured it.`;
  }
  const tested = await readManifest(vault, name, Number(drill.set.split('/')[1]));
  const testedBytes = await sumDatabaseBytes(vault, tested?.value.components ?? []);
  const growth = bytes > 0 && testedBytes > 0 ? bytes / testedBytes : 1;
  return `${expect((growth * drill.rtoMilliseconds) / 1000)}, by the restore test of ${drill.endedAt.slice(0, 10)}.`;
}

/** 0 if no receipt has noted a size. */
async function sumDatabaseBytes(vault: Vault, components: Manifest['components']): Promise<number> {
  const receipts = await mapConcurrent(components, ({ end }) => readDocument(vault, end.key, EndReceipt));
  return sumNotedBytes(receipts.flatMap((receipt) => receipt?.value ?? []));
}
