import type { Executions } from '#core/aws/executions.ts';
import { MAX_DRILL_HOURS } from '#core/drills/copies.ts';
import { isDrillDue } from '#core/drills/due.ts';
import { DrillRunning, NothingToDrill } from '#core/drills/ports.ts';
import { hasKind } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { ABSENT_SUFFIX } from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { NoSuchSet, readManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrillIfTrusted } from '#vault/sets/drills.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { findOldestBackupIfDue, isOlderBackup } from '#vault/sets/older-tests.ts';
import { DrillRequest, type drillBegin } from './contract.ts';

export interface DrillBeginPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly executions: Pick<Executions, 'listRunning' | 'describe'>;
  /** The signing public key. Comes from KMS, because a key read from the vault could be forged. */
  readonly publicKeyPem: () => Promise<string>;
  readonly everyDays: number;
  /** Undefined if the oldest backup is not tested on a schedule. */
  readonly oldestEveryDays?: number | undefined;
  /** Whether drills may decrypt dumps and identities. */
  readonly decrypts: boolean;
}

type Output = OutputOf<typeof drillBegin>;
const NO_FAILURE = { Error: '', Cause: '' } as const;

export async function run({ asked, holder }: InputOf<typeof drillBegin>, ports: DrillBeginPorts): Promise<Output> {
  await assertNoEarlierDrillRunning(asked.node, holder, ports);
  const { set, isOlder } = await chooseSet(asked, ports);
  const now = ports.clock.now();
  if (set !== undefined) {
    // Protect the set from retention for the maximum duration of a drill.
    const until = new Date(now.getTime() + MAX_DRILL_HOURS * 3_600_000);
    await placeRetentionHold({ node: asked.node, seq: set.seq, by: `the restore test ${holder}`, until }, ports);
  }
  return {
    wanted: set !== undefined,
    seq: set?.seq ?? 0,
    isOlder,
    files: set?.components.filter(hasDataFilesInVault).map(({ component }) => component) ?? [],
    began: toInstant(now),
    failures: { restore: NO_FAILURE, record: NO_FAILURE },
  };
}

/** If two drills of the same node run concurrently, the one that started later fails with `DrillRunning`. */
async function assertNoEarlierDrillRunning(
  node: string,
  ownExecutionId: string,
  { executions }: DrillBeginPorts,
): Promise<void> {
  const ownExecution = await executions.describe(ownExecutionId);
  for (const id of await executions.listRunning()) {
    if (id === ownExecutionId) continue;
    const other = await executions.describe(id);
    const { asked } = (other?.input ?? {}) as { readonly asked?: unknown };
    const drilled = DrillRequest.safeParse(asked).data?.node;
    if (other?.status !== 'running' || drilled !== node) continue;
    const otherStartedAt = other.startedAt.getTime();
    const ownStartedAt = ownExecution?.startedAt.getTime() ?? Number.POSITIVE_INFINITY;
    if (otherStartedAt < ownStartedAt || (otherStartedAt === ownStartedAt && id < ownExecutionId))
      throw new DrillRunning(node, id);
  }
}

/** Snapshot references and markers for missing identities do not count as files. */
const hasDataFilesInVault = ({ artifacts }: Manifest['components'][number]): boolean =>
  artifacts.some((artifact) => !RDS.ownsId(artifact.key) && !artifact.key.endsWith(ABSENT_SUFFIX));

/** `set` is undefined if a schedule asks, and no test is due or possible. */
async function chooseSet(
  asked: DrillRequest,
  ports: DrillBeginPorts,
): Promise<{ readonly set: Manifest | undefined; readonly isOlder: boolean }> {
  const { vault, decrypts } = ports;
  const { node, by, seq } = asked;
  if (by === 'oldest') return { set: await findOldestSetIfDue(node, ports), isOlder: true };
  if (seq === undefined) return { set: await findNewestSetIfDrillWanted(asked, ports), isOlder: false };

  const id = formatSetId(node, seq);
  const set = (await readManifest(vault, node, seq))?.value;
  if (set === undefined) throw new NoSuchSet(id, []);
  if (!decrypts && !hasKind(set, RDS)) throw new NothingToDrill(node, `${id} has no RDS snapshot`);
  return { set, isOlder: await isOlderBackup(vault, node, seq) };
}

async function findOldestSetIfDue(node: string, ports: DrillBeginPorts): Promise<Manifest | undefined> {
  const { vault, clock, oldestEveryDays: everyDays, publicKeyPem } = ports;
  if (everyDays === undefined) return undefined;

  const trust = await resolveTrustedKeys(vault, [await publicKeyPem()]);
  return findOldestBackupIfDue(vault, node, {
    trust,
    everyDays,
    now: clock.now(),
    canTest: (set) => hasKind(set, RDS),
  });
}

/** Returns the newest set, or undefined for a scheduled request when no drill is due or possible. */
async function findNewestSetIfDrillWanted(
  { node, by }: DrillRequest,
  ports: DrillBeginPorts,
): Promise<Manifest | undefined> {
  const { vault, clock, everyDays, publicKeyPem, decrypts } = ports;
  let reason = 'it has no backup yet';
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    reason = `its newest backup, ${node}/${value.seq}, has no RDS snapshot`;
    if (!decrypts && !hasKind(value, RDS)) break;
    if (by === 'person') return value;
    const last = await readNewestDrillIfTrusted(vault, node, await resolveTrustedKeys(vault, [await publicKeyPem()]));
    return isDrillDue(last, everyDays, clock.now()) ? value : undefined;
  }
  if (by === 'person') throw new NothingToDrill(node, reason);
  return undefined;
}
