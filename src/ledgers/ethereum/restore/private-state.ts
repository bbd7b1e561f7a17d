import { formatCount } from '#core/text/format-count.ts';
import type { PrivateState } from '#features/restore/contracts/chain.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import {
  detectTesseraLinkSetting,
  MAX_HASHES,
  type PrivateScanner,
} from '#protocols/ethereum/restore/private-state.ts';
import { findNewestRuleChange } from '#vault/chain/rule-changes.ts';
import { isTesseraMissingAllPayloads } from './check-payloads.ts';
import { discardUnfinishedDatabase, readMark, updateMark } from './datadir.ts';
import { PrivateStateMissing } from './errors.ts';
import type { ChainRestore, PreparedImport } from './import-job.ts';

type TesseraSetup = Pick<ChainRestore, 'client' | 'places' | 'environment' | 'acceptsNoPrivateState'>;

export const isTesseraConnected = ({ client, places, environment }: TesseraSetup): boolean =>
  detectTesseraLinkSetting(client, places.args, environment) === 'connected';

/** Throws `PrivateStateMissing` unless the client is set up for Tessera, or the operator waives private state. */
export function assertTesseraConfiguredOrWaived(
  { client, places, environment, acceptsNoPrivateState }: TesseraSetup,
  privateStateEvidence: string,
): void {
  if (acceptsNoPrivateState || detectTesseraLinkSetting(client, places.args, environment) !== 'unset') return;
  const missing = client === 'besu' ? '--privacy-enabled is not among the options' : 'PRIVATE_CONFIG is not set';
  throw new PrivateStateMissing(`${privateStateEvidence}, and ${missing}`, client);
}

/** Like `assertTesseraConfiguredOrWaived`, if the blocks in a directory have a private transaction. */
export async function assertTesseraFitsDatadir(setup: TesseraSetup, datadir: string): Promise<void> {
  const block = (await readMark(datadir)).privateTransactions?.firstBlock;
  if (block !== undefined) assertTesseraConfiguredOrWaived(setup, `block ${block} has a private transaction`);
}

/** Before an import: notes its private transactions in the directory, because a later run does not read these blocks. */
export async function notePrivateTransactions(job: ChainRestore, scanner: PrivateScanner): Promise<void> {
  const { datadir, args } = job.places;
  const firstBlock = scanner.getFirstBlock();
  if (isTesseraConnected(job)) await updateMark(datadir, { holdsPrivateState: true });
  if (firstBlock === undefined) return;
  assertTesseraConfiguredOrWaived(job, `block ${firstBlock} has a private transaction`);
  const { privateTransactions: earlier } = await readMark(datadir);
  const hashes = [...new Set([...(earlier?.hashes ?? []), ...scanner.getHashes()])].slice(0, MAX_HASHES);
  await updateMark(datadir, {
    privateTransactions: { firstBlock: earlier?.firstBlock ?? firstBlock, hashes },
    ...(!isTesseraConnected(job) && { lacksPrivateState: true }),
    // The client's own config file may name a Tessera.
    ...(args.some((arg) => arg.startsWith('--config')) && { holdsPrivateState: true }),
  });
}

/** No header covers private state, so the client refuses no block if such a change gives a private transaction another result. */
export const hasChangedPastRules = async ({ vault, records }: ChainRestore): Promise<boolean> =>
  (await findNewestRuleChange(vault, records[0]?.node ?? '', undefined)) !== undefined;

export async function checkPrivateState(job: PreparedImport, runStep: RunStep): Promise<PrivateState> {
  const { privateTransactions, lacksPrivateState = false } = await readMark(job.places.datadir);
  if (privateTransactions === undefined && !job.hasTessera) return 'none';
  if (lacksPrivateState || !isTesseraConnected(job)) return 'left-out';
  if (privateTransactions === undefined || job.client !== 'quorum') return 'restored';
  const { hashes } = privateTransactions;
  const state = await runStep<PrivateState>('check the private payloads', async () => {
    if (!(await isTesseraMissingAllPayloads(job, job.genesis, hashes)))
      return { value: 'restored', text: 'imported with Tessera' };
    await updateMark(job.places.datadir, { lacksPrivateState: true });
    const text = `Tessera has the payload of none of ${formatCount(hashes.length, 'private transaction')}`;
    if (job.acceptsNoPrivateState) return { value: 'left-out', text };
    // A client builds private state only when it first executes a block.
    await discardUnfinishedDatabase(job);
    throw new PrivateStateMissing(text, job.client);
  });
  return state ?? 'left-out';
}
