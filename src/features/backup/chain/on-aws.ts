import * as z from 'zod';
import type { CliContext } from '../../../cli/command.ts';
import type { EthereumNode, RpcNode, Secret } from '../../../config/nodes.ts';
import type { Config } from '../../../config/schema.ts';
import { ChainManifest, ChainRun, hasReachedFileLimit } from '../../../core/chain/chain.ts';
import { getChainMachineName } from '../../../core/deployed-names.ts';
import type { Deployment } from '../../../core/executions.ts';
import { readDocument } from '../../../vault/documents.ts';
import { getChainManifestKey } from '../../../vault/layout.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { openVault } from '../../shared/vaults.ts';
import { runExecution } from '../backup-on-aws.ts';
import { type BackupRequest, slotRunning } from '../run-backup.ts';
import type { ChainResult } from './run.ts';

/** Where a chain's runs happen on AWS. Undefined if a Lambda cannot read one of its addresses: then it has no stack. */
export function deploymentOf({ aws }: Config, { monitor, validators }: EthereumNode): Deployment | undefined {
  return [monitor, ...validators].flatMap(valuesOf).every(isForLambdas) ? aws : undefined;
}

const valuesOf = ({ rpc, auth }: RpcNode): (string | Secret)[] => [rpc, ...Object.values(auth ?? {})];

const isForLambdas = (value: string | Secret): boolean =>
  typeof value === 'string' || value.secretsManager?.startsWith('arn:') === true;

/** The part of an execution's result that is shown. */
const Ended = z.object({
  claimChainSlot: z.object({ outcome: z.enum(['taken', 'sealed', 'running']), fence: z.int(), seq: z.int() }),
  sealChain: z.object({ seq: z.int() }).optional(),
});

/** Starts the chain's run on AWS, and waits for its end. Rejects with the run's error, by its name. */
export async function runChainOnAws(
  shell: CliContext,
  { config, path }: LoadedConfig,
  { name, protocol }: EthereumNode,
  { slot, reason }: BackupRequest,
  deployment: Deployment,
): Promise<ChainResult & { readonly execution: string }> {
  const { network } = config;
  const { openExecutions } = await import('../../../aws/executions.ts');
  const executions = openExecutions(deployment, getChainMachineName(network, name));
  const run = ChainRun.parse({ network, node: name, protocol, slot, reason });
  const { execution, output } = await runExecution(shell, run, executions);
  const { claimChainSlot, sealChain } = Ended.parse(output);
  if (claimChainSlot.outcome === 'running') throw slotRunning(slot, claimChainSlot.fence);
  const vault = await openVault(config.vault, path);
  const seq = sealChain?.seq ?? claimChainSlot.seq;
  const manifest = await readDocument(vault, getChainManifestKey(name, seq), ChainManifest);
  if (manifest === undefined) throw new Error(`manifest ${seq} of ${name} was sealed, but is missing`);
  const outcome = sealChain === undefined ? 'already-sealed' : 'sealed';
  // How high the chain is now only its nodes know, which this machine need not reach.
  return { outcome, manifest, vault, left: hasReachedFileLimit(manifest.value) ? undefined : 0, execution };
}
