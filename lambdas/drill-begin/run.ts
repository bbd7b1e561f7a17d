import { LONGEST_DRILL_HOURS } from '../../src/core/drills/copies.ts';
import { isDue } from '../../src/core/drills/due.ts';
import { DrillRunning, NothingToDrill } from '../../src/core/drills/ports.ts';
import type { Executions } from '../../src/core/executions.ts';
import { Instant } from '../../src/core/names.ts';
import type { Clock } from '../../src/core/ports.ts';
import { ABSENT_END } from '../../src/core/sets/absent-identities.ts';
import type { Manifest } from '../../src/core/sets/manifest.ts';
import { isReference } from '../../src/core/snapshots/janitor.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { newestDrill } from '../../src/vault/sets/drills.ts';
import { holdSet } from '../../src/vault/sets/holds.ts';
import { newestFirst } from '../../src/vault/sets/newest.ts';
import { trustFrom } from '../../src/vault/trust.ts';
import { AskedDrill, type drillBegin } from './contract.ts';

export interface DrillBeginPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly executions: Pick<Executions, 'running' | 'describe'>;
  /** From KMS, never from the vault. */
  readonly publicKeyPem: () => Promise<string>;
  readonly everyDays: number;
  /** Whether drills may open dumps and identities. */
  readonly decrypts: boolean;
}

type Output = OutputOf<typeof drillBegin>;
const NONE = { Error: '', Cause: '' } as const;

export async function run({ asked, holder }: InputOf<typeof drillBegin>, ports: DrillBeginPorts): Promise<Output> {
  await refuseSecond(asked.node, holder, ports);
  const set = await wantedSet(asked, ports);
  const now = ports.clock.now();
  if (set !== undefined) {
    // Retention keeps the set as long as a drill can take.
    const until = new Date(now.getTime() + LONGEST_DRILL_HOURS * 3_600_000);
    await holdSet({ node: asked.node, seq: set.seq, by: `the drill ${holder}`, until }, ports);
  }
  return {
    wanted: set !== undefined,
    seq: set?.seq ?? 0,
    files: set?.components.filter(isInVault).map(({ component }) => component) ?? [],
    began: Instant.parse(now.toISOString()),
    failures: { restore: NONE, record: NONE },
  };
}

/** Of two drills of a node that run at once, the one that started later ends. */
async function refuseSecond(node: string, holder: string, { executions }: DrillBeginPorts): Promise<void> {
  const own = await executions.describe(holder);
  for (const id of await executions.running()) {
    if (id === holder) continue;
    const other = await executions.describe(id);
    const { asked } = (other?.input ?? {}) as { readonly asked?: unknown };
    const drilled = AskedDrill.safeParse(asked).data?.node;
    if (other?.status !== 'running' || drilled !== node) continue;
    const [theirs, ours] = [other.startedAt.getTime(), own?.startedAt.getTime() ?? Number.POSITIVE_INFINITY];
    if (theirs < ours || (theirs === ours && id < holder)) throw new DrillRunning(node, id);
  }
}

/** Whether a component has files in the vault to open: neither a snapshot nor the reason for missing identities. */
const isInVault = ({ artifacts }: Manifest['components'][number]): boolean =>
  artifacts.some((artifact) => !isReference(artifact) && !artifact.key.endsWith(ABSENT_END));

/** The newest set. Undefined if the schedule asks and there is nothing to do. */
async function wantedSet({ node, by }: AskedDrill, ports: DrillBeginPorts): Promise<Manifest | undefined> {
  const { vault, clock, everyDays, publicKeyPem, decrypts } = ports;
  let why = 'it has no set yet';
  for await (const { value } of newestFirst(vault, node)) {
    why = `its newest set, ${node}/${value.seq}, has no snapshot of RDS`;
    if (!decrypts && !value.components.some(({ artifacts }) => artifacts.some(isReference))) break;
    if (by === 'person') return value;
    const last = await newestDrill(vault, node, await trustFrom(vault, [await publicKeyPem()]));
    return isDue(last, everyDays, clock.now()) ? value : undefined;
  }
  if (by === 'person') throw new NothingToDrill(node, why);
  return undefined;
}
