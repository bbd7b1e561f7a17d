import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ChainRecord } from '../../../../core/chain/chain.ts';
import { formatSetId, Instant } from '../../../../core/names.ts';
import type { Clock } from '../../../../core/ports.ts';
import type { Client } from '../../../../protocols/ethereum/clients.ts';
import type { ClientPaths } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { HISTORY } from '../../../../vault/chain/history.ts';
import { readHeadManifest, readSealedManifest } from '../../../../vault/manifest-log.ts';
import { NoSuchSet } from '../../../../vault/manifests.ts';
import type { DrillResult } from '../drill.ts';
import { type Attempt, type DrillStep, type StepOptions, stepper, worst } from '../drill-steps.ts';
import { fitClient } from './fit-client.ts';
import { restoreChain } from './restore.ts';
import { type HistoryProof, hasPayloadSets, refuseDoubt, type SoundHistory, soundHistory } from './sound-history.ts';

export interface ChainDrillOptions extends HistoryProof, StepOptions {
  readonly client: Client;
  readonly places: Omit<ClientPaths, 'datadir'>;
  /** The environment of the client's programs. */
  readonly environment: NodeJS.ProcessEnv;
  readonly clock: Clock;
  /** The folder for the temporary chain; default: the system's folder for temporary files. */
  readonly dir?: string;
  /** The history as it was with this manifest; default: the newest. */
  readonly seq?: number;
  readonly signal?: AbortSignal;
  readonly batchBytes?: number;
}

/**
 * Restores a chain to a temporary client without connections, and checks its head and state. The times of the steps add up
 * to the recovery time. Removes everything afterwards. Rejects only if the drill says nothing about the history: with
 * `NoSuchSet`, `ClientMissing`, `ClientTooNew`, `ChainDamaged`, the reason of `signal`, or a bug.
 */
export async function chainDrill(node: string, options: ChainDrillOptions): Promise<DrillResult> {
  const places = { ...options.places, binary: await fitClient(options.client, options.places, options.environment) };
  const startedAt = instant(options.clock);
  const began = options.elapsed();
  const { vault, seq: wanted } = options;
  const head = await (wanted === undefined
    ? readHeadManifest(vault, HISTORY, node)
    : readSealedManifest(vault, HISTORY, node, wanted));
  if (head === undefined) throw new NoSuchSet(`of the chain ${node}`, []);
  const steps: DrillStep[] = [];
  const attempt = stepper(steps, options);
  const { network, seq } = head.value;
  const records = await attempt('prove the history', async () => proved(await soundHistory(node, options, seq)), began);
  if (records !== undefined) await rehearse(records, { ...options, places }, attempt);
  return {
    format: 'ledgerhold/drill/1',
    network,
    node: head.value.node,
    set: formatSetId(node, seq),
    manifest: head.sha256,
    startedAt,
    endedAt: instant(options.clock),
    outcome: worst(steps),
    steps,
    rtoMilliseconds: steps.reduce((sum, { milliseconds }) => sum + milliseconds, 0),
  };
}

async function rehearse(records: readonly ChainRecord[], options: ChainDrillOptions, attempt: Attempt): Promise<void> {
  const folder = await mkdtemp(join(options.dir ?? tmpdir(), 'ledgerhold-drill-'));
  try {
    const datadir = join(folder, 'datadir');
    const places = { ...options.places, datadir };
    const hasTessera = await hasPayloadSets(options.vault, records[0]?.node ?? '');
    // No node starts from a drill. Its last step says if private state was left out.
    const job = { ...options, places, work: join(folder, 'work'), records, hasTessera, acceptsNoPrivateState: true };
    await restoreChain(job, attempt);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function proved(history: SoundHistory) {
  refuseDoubt(history);
  const { records } = history;
  const text = `${records.length} files, blocks 0 to ${records.at(-1)?.end.number}: signatures, links and agreement`;
  return { value: records, text };
}

const instant = ({ now }: Clock): Instant => Instant.parse(now().toISOString());
