import type { Command } from 'commander';
import type { SetNode } from '../../config/nodes.ts';
import { isSetNode } from '../../config/order.ts';
import { verbPorts } from '../../features/restore/ledger-command-ports.ts';
import { refuseMixed } from '../../features/restore/plan/choose-set.ts';
import { getNode, loadConfig, UnknownNode } from '../../features/shared/config.ts';
import { openVault } from '../../features/shared/vaults.ts';
import type { DumpCommandPorts, LedgerCommand, LedgerCommandOptions } from '../../protocols/ledger-command.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';

type Options = LedgerCommandOptions & { readonly node?: string };

/** The verbs that the ledger with the name of `command` brings. */
export function define(command: Command, act: HandlerFactory): void {
  const ledger = command.name();
  for (const verb of getSetLedger(ledger).verbs ?? []) {
    const own = command.command(verb.name).description(verb.summary).option('--node <name>', 'where there are several');
    for (const { flags, about, isRequired } of verb.options ?? []) {
      if (isRequired === true) own.requiredOption(flags, about);
      else own.option(flags, about);
    }
    own.action(act<Options>((shell, options) => runVerb(shell, ledger, verb, options)));
  }
}

/** How a verb ends that has found something out, by `LedgerCommandResult.ends`. */
const EXITS = { done: 0, violation: 1, unknown: 3 } as const;

async function runVerb(
  shell: CliContext,
  ledger: string,
  verb: LedgerCommand<SetNode, DumpCommandPorts>,
  options: Options,
): Promise<CommandResult> {
  const { set } = options;
  refuseMixed(options.node, typeof set === 'string' ? set : undefined);
  const loaded = await loadConfig(shell);
  const { config, path } = loaded;
  const nodes = config.nodes.filter(({ protocol }) => protocol === ledger);
  const node = nodes.length === 0 ? undefined : getNode({ ...config, nodes }, options.node);
  if (node === undefined || !isSetNode(node)) {
    throw new UnknownNode(`the config has no node of protocol ${ledger}`, 'Name another config with --config.');
  }
  const vault = await openVault(config.vault, path);
  const ports = verbPorts(shell, { loaded, node, vault }, options);
  const { code, nouns, text, ends = 'done' } = await verb.run(withFolder(node, path), ports);
  return { exit: EXITS[ends], code, data: nouns, text };
}

/** The config's paths start at its own folder, and commands may be pasted anywhere. */
function withFolder(node: SetNode, path: (relative: string) => string): SetNode {
  const compose = node.deployment?.compose;
  return compose === undefined ? node : { ...node, deployment: { compose: { ...compose, dir: path(compose.dir) } } };
}
