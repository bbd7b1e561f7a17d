import type { Command } from 'commander';
import { parseForDeployment } from '../../config/for-deployment.ts';
import { isChainNode, isSetNode } from '../../config/order.ts';
import { type CheckContext, type Finding, findingsOf, ok, warn, weightOf } from '../../features/doctor/check.ts';
import { findingsIfAllowed } from '../../features/doctor/deploy/check.ts';
import { DEPLOY_CHECKS } from '../../features/doctor/deploy/registry.ts';
import { CHECKS } from '../../features/doctor/registry.ts';
import { type LoadedConfig, loadConfig, selectNodes } from '../../features/shared/config.ts';
import { type PreparedNode, prepareNode } from '../../features/shared/nodes.ts';
import { decryptionMeant, IDENTITY_OPTION, publicKeysMeant } from '../../features/shared/trust.ts';
import { openVault } from '../../features/shared/vaults.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { pickWorstExitCode } from '../exit-codes.ts';
import { doctorNouns, doctorText, type Examined } from '../render/doctor.ts';

interface Options {
  readonly node?: string;
  readonly identity?: string;
  readonly publicKey?: readonly string[];
  readonly beforeDeploy?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'this node only')
    .option(...IDENTITY_OPTION)
    .option('--public-key <file...>', 'your copy of the public key, from elsewhere: PEM file or fingerprint')
    .option('--before-deploy', 'for AWS, before the first `cdk deploy`: what would make it fail')
    .action(
      act<Options>((shell, options) =>
        options.beforeDeploy === true ? before(shell, options) : doctor(shell, options),
      ),
    );
}

/** Rejects only if the config cannot be read. Every other problem is a finding. */
export async function doctor(shell: CliContext, { node, identity, publicKey }: Options): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const nodes = new Map<string, PreparedNode>();
  const examined: Examined[] = [{ id: 'config', title: 'config', findings: await orderFindings(loaded, node, nodes) }];
  const decrypt = await decryptionMeant(shell, identity);
  const publicKeys = publicKey && (await publicKeysMeant(shell, { publicKey }));
  const vault = await openVault(loaded.config.vault, loaded.path);
  const chains = selectNodes(loaded.config, node).filter(isChainNode);
  const context: CheckContext = { shell, loaded, vault, publicKeys, decrypt, nodes: [...nodes.values()], chains };
  for (const { id, title, run } of CHECKS) {
    shell.signal.throwIfAborted();
    shell.note(`checking ${title}`);
    examined.push({ id, title, findings: await findingsOf(() => run(context)) });
  }
  return outcomeOf(examined);
}

/** Asks only the account, so no vault, key or node need exist yet. */
async function before(shell: CliContext, { node }: Options): Promise<CommandResult> {
  const loaded = await loadConfig(shell, parseForDeployment);
  const nodes = selectNodes(loaded.config, node).filter(isSetNode);
  const context = { loaded, nodes: nodes.map((each) => ({ node: each })) };
  const examined: Examined[] = [{ id: 'config', title: 'config', findings: [ok(`${loaded.configFile} is valid`)] }];
  for (const { id, title, run } of DEPLOY_CHECKS) {
    shell.signal.throwIfAborted();
    shell.note(`checking ${title}`);
    examined.push({ id, title, findings: await findingsIfAllowed(() => run(context)) });
  }
  return outcomeOf(examined);
}

function outcomeOf(examined: readonly Examined[]): CommandResult {
  const exit = pickWorstExitCode(examined.flatMap(({ findings }) => findings.map(weightOf)));
  const code = exit === 0 ? 'HEALTHY' : exit === 3 ? 'UNKNOWN' : 'UNHEALTHY';
  return { exit, code, data: doctorNouns(examined), text: doctorText(examined) };
}

async function orderFindings(
  loaded: LoadedConfig,
  name: string | undefined,
  nodes: Map<string, PreparedNode>,
): Promise<Finding[]> {
  const findings: Finding[] = [ok(`${loaded.configFile} is valid`)];
  const off = name === undefined ? loaded.config.nodes.filter(({ enabled }) => !enabled) : [];
  for (const node of off) {
    const remedy = `\`ledgerhold doctor --node ${node.name}\` checks it. To run its schedule, set enabled: true.`;
    findings.push(warn(`${node.name} is not enabled, and was not checked`, remedy));
  }
  for (const node of selectNodes(loaded.config, name).filter((each) => !isChainNode(each))) {
    findings.push(
      ...(await findingsOf(async () => {
        const prepared = await prepareNode(loaded, node);
        nodes.set(node.name, prepared);
        return [ok(`${node.name}: ${prepared.plan.waves.map((wave) => wave.join(' + ')).join(' → ')}`)];
      })),
    );
  }
  return findings;
}
