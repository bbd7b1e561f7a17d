import { describeGenesisUse, type GenesisUse } from '#core/chain/genesis-use.ts';
import type { GenesisOutcome } from '#features/restore/contracts/chain.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { NetworkGenesisRefused } from './errors.ts';
import { mayBeCausedByGenesis, type SwitchingImport } from './genesis-switch.ts';
import { readGenesisUse } from './genesis-use.ts';
import { NETWORK_GENESIS } from './import-genesis.ts';
import { applyGenesis } from './import-job.ts';

/** Gives the database the rules that the nodes run with. The caller must check the head afterwards. */
export async function finishWithNetworkGenesis(run: SwitchingImport, runStep: RunStep): Promise<GenesisOutcome> {
  const { job, active } = run;
  const genesisUse = await readGenesisUse(job.places.datadir);
  if (active.file === job.networkGenesis.original && genesisUse.length === 0) return {};

  const imports =
    genesisUse.length === 0 ? undefined : `the client has imported ${genesisUse.map(describeGenesisUse).join('; ')}`;
  if (imports !== undefined) job.report?.({ type: 'progress', message: imports });

  await runStep('set the network’s rules', async () => {
    const file = await applyNetworkGenesis(run);
    return { value: file, text: imports ?? file };
  });
  if (genesisUse.length === 0) return {};

  return { genesisUse, ...(await findDoubt(run, genesisUse)) };
}

/** Resolves to the file whose rules the database has now. */
async function applyNetworkGenesis({ job, active }: SwitchingImport): Promise<string> {
  const { original } = job.networkGenesis;
  try {
    await applyGenesis(job, original);
    return original;
  } catch (error) {
    if (active.source === 'network' || !mayBeCausedByGenesis(error)) throw error;
    if (active.isEquivalent !== true) throw new NetworkGenesisRefused(active.name, error.message);

    // GoQuorum does not drop a past transition, and this one changes no rule for new blocks.
    await applyGenesis(job, active.original);
    const message = `the database keeps ${active.name}. Its rules for new blocks are the same, but \`init\` refuses ${original} for it.`;
    job.report?.({ type: 'warning', message });
    return active.original;
  }
}

async function findDoubt(
  { job, versions, active, lateBlock }: SwitchingImport,
  uses: readonly GenesisUse[],
): Promise<GenesisOutcome> {
  const newest = uses.findLast(({ last }) => last === job.target.number);
  if (newest !== undefined && newest.genesis !== NETWORK_GENESIS && active.isEquivalent !== true) {
    const genesisDoubt = `${NETWORK_GENESIS} does not import the newest block, which needed ${newest.genesis}`;
    return { genesisDoubt, isUnconfirmed: true };
  }

  // Most blocks fit every version, so the newest one alone confirms nothing.
  if (lateBlock !== undefined) {
    const genesisDoubt = `${NETWORK_GENESIS} does not import block ${lateBlock}, which was made after it was configured, and no later block needs it`;
    return { genesisDoubt, isUnconfirmed: true };
  }

  const version = await versions.findDifferingNewest();
  if (version === undefined) return {};
  return { genesisDoubt: `the given genesis has other rules than version ${version}, the newest in the backup` };
}
