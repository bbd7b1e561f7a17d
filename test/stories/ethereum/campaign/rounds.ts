import { copyFile, glob, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { expect } from '@jest/globals';
import { SETTLED_BLOCKS } from '#core/chain/genesis-check.ts';
import type { Assessment } from '#core/checks/findings.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { toQuantity } from '#test/fakes/quorum/accounts.ts';
import { backUpAtRandomMoment } from '../../campaign/moments.ts';
import { expectToComeBack } from '../../campaign/report.ts';
import { type Backup, playRound } from '../../campaign/rounds.ts';
import { importWithClient } from '../client-import.ts';
import { rejoinNetwork, restartNetwork } from '../directions.ts';
import type { Node } from '../node.ts';
import { type ChainEvent, waitForPunctualBlock } from './events.ts';
import type { Stage } from './stage.ts';

export interface RoundSpec {
  readonly events: readonly ChainEvent[];
  readonly loses: 'one node' | 'a quorum' | 'all nodes';
  /** Whether the client refuses the blocks with the nodes' own genesis. */
  readonly needsCorrection?: true;
  /** The operator learns of the changed genesis only when `status` objects. */
  readonly forgetsGenesis?: true;
}

interface ChainBackup extends Backup {
  readonly head: number;
}

/** What `status` predicts. `refusedBlock`: the first that the client would refuse with the stored genesis. */
interface Prediction {
  readonly restorable: string | undefined;
  readonly refusedBlock: number | undefined;
  /** The client may refuse an earlier block. */
  readonly isUpperBound: boolean;
  readonly others: readonly string[];
}

export async function playChainRound(series: string, stage: Stage, spec: RoundSpec): Promise<void> {
  await stage.network.send(stage.network.nodes[0]);
  await waitForPunctualBlock(stage);
  for (const event of spec.events) await event(stage);
  if (spec.forgetsGenesis === true) await expectOutdatedGenesisFound(stage);
  await stage.shareGenesis();
  if (spec.needsCorrection === true) await confirmPeriod(stage);

  const { backup, prediction } = await backUpUnderLoad(stage);
  expect(prediction.refusedBlock !== undefined).toBe(spec.needsCorrection === true);
  expect(prediction.restorable).toMatch(spec.needsCorrection ? /^(?:yes|unknown)$/ : /^yes$/);
  if (spec.needsCorrection === true) await expectRefusal(stage, prediction);

  let last: Awaited<ReturnType<typeof readState>> | undefined;
  const round = await playRound(
    {
      async lose() {
        last = await loseNodes(stage, spec.loses, backup);
      },
      async recover(_, note) {
        note(`lost ${spec.loses}; status: ${prediction.restorable}`);
        if (prediction.refusedBlock !== undefined) note(`the stored genesis fails at block ${prediction.refusedBlock}`);
        await recover(stage, spec.loses, note);
      },
      check: () => checkLedger(stage, last),
    },
    backup,
  );
  expectToComeBack(series, round);
}

/** Only blocks with transactions show that a corrected genesis is right for the nodes. A late one may not count. */
async function confirmPeriod({ network }: Stage): Promise<void> {
  for (let sent = 0; sent < 2 * SETTLED_BLOCKS; sent += 1) await network.send(network.nodes[0]);
}

async function readPrediction({ operator }: Stage): Promise<Prediction> {
  const { recovery, findings } = (await operator.run('status', '--json')).json()['assessment'] as Assessment;
  const aboutRestore = findings.filter(
    ({ id, severity }) => severity !== 'ok' && ['restorable', 'damage'].includes(id),
  );
  const refusals = aboutRestore.map(({ message }) => /would refuse to import block (\d+)/.exec(message)?.[1]);
  const refused = refusals.find((block) => block !== undefined);

  return {
    restorable: recovery[0]?.restorable,
    refusedBlock: refused === undefined ? undefined : Number(refused),
    isUpperBound: aboutRestore.some(({ message }) => /block \d+ or an earlier one/.test(message)),
    others: aboutRestore.filter((_, index) => refusals[index] === undefined).map(({ message }) => message),
  };
}

async function backUpUnderLoad(stage: Stage): Promise<{ backup: ChainBackup; prediction: Prediction }> {
  const { network, operator, random } = stage;
  const pay = async () => void (await network.send(network.nodes[0]));
  let seconds = 0;
  const backUp = async () => {
    const began = performance.now();
    const result = await operator.backUp();
    seconds = Math.round((performance.now() - began) / 1000);
    return result as { seq: number; head: { number: number } };
  };

  const { seq, head } = await backUpAtRandomMoment(backUp, pay, random);
  const verdict = String((await operator.runJson('verify', '--all'))['status']);
  const prediction = await readPrediction(stage);
  const backup = { set: `consortium/${seq}`, head: head.number, verdict, warnings: prediction.others, seconds };
  return { backup, prediction };
}

/** The client's own import must fail at the block that `status` has named. */
async function expectRefusal(
  { network, operatorGenesis }: Stage,
  { refusedBlock = 0, isUpperBound }: Prediction,
): Promise<void> {
  const files = await Array.fromAsync(glob(join(network.folder, 'vault/chain/consortium/*.rlp.zst')));
  const blocks = await Promise.all(files.toSorted().map(async (file) => zstdDecompressSync(await readFile(file))));
  const { client, binary } = network.driver;

  const refused = await importWithClient(client, binary, await readFile(operatorGenesis, 'utf8'), blocks);
  expect(refused).toBeLessThanOrEqual(refusedBlock);
  expect(refused).toBeGreaterThanOrEqual(isUpperBound ? 1 : refusedBlock);
}

async function expectOutdatedGenesisFound(stage: Stage): Promise<void> {
  await stage.operator.backUp();
  const prediction = await readPrediction(stage);

  expect(prediction.restorable).toBe('no');
  await expectRefusal(stage, prediction);
}

async function readState(node: Node, number: number) {
  const tag = toQuantity(number);
  const { hash, stateRoot } = await node.call<Record<string, string>>('eth_getBlockByNumber', tag, false);
  return { number, hash, stateRoot };
}

/** Resolves to the newest block that is left in the backup or on a survivor. */
async function loseNodes({ network }: Stage, loses: RoundSpec['loses'], { head }: ChainBackup) {
  const [a, own, c] = network.nodes;
  const backedUp = await readState(c, head);
  const lost = { 'one node': [own], 'a quorum': [a, own], 'all nodes': [a, own, c] }[loses];
  await Promise.all(lost.map((node) => node.crash().then(() => node.lose())));
  if (loses !== 'all nodes') return readState(c, await c.readHeight());

  const kept = network.payments.filter(({ blockNumber }) => blockNumber <= head);
  network.payments.splice(0, Infinity, ...kept);
  return backedUp;
}

async function recover(stage: Stage, loses: RoundSpec['loses'], note: (fact: string) => void): Promise<void> {
  const { network, operator } = stage;
  const [a, own, c] = network.nodes;

  const { file } = await operator.plan();
  const plan = JSON.parse(await readFile(join(network.folder, 'operator', file), 'utf8')) as ChainRestorePlan;
  if (plan.correctedGenesis?.isForNodes === true) {
    note(plan.correctedGenesis.changes.join(', '));
    await copyFile(plan.correctedGenesis.file, own.genesis);
  }

  if (loses === 'one node') return rejoinNetwork(network, operator, own);

  const restored = loses === 'all nodes' ? [a, c] : [a];
  for (const node of restored) await operator.restore(node);
  await restartNetwork(network, operator, own, { restored, survivors: loses === 'all nodes' ? [] : [c] });
}

async function checkLedger(stage: Stage, last: Awaited<ReturnType<typeof readState>> | undefined): Promise<void> {
  const { network, operator } = stage;
  const own = network.nodes[1];
  expect(await readState(own, last?.number ?? 0)).toEqual(last);

  await network.send(own);
  await network.expectOneLedger();

  // With the genesis that the plan has named, nothing is left to report.
  await stage.shareGenesis();
  await operator.backUp();
  expect(await readPrediction(stage)).toMatchObject({ restorable: 'yes', refusedBlock: undefined, others: [] });
}
