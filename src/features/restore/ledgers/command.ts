import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type {
  DumpCommandPorts,
  LedgerCommand,
  LedgerCommandOptions,
  LedgerCommandResult,
} from '#protocols/contracts/ledger-command.ts';
import { requireNamedOrOnlyNode, UnknownNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { withRecording } from '../../shared/evidence/recording.ts';
import { createLedgerCommandPorts } from './command-ports.ts';

export interface LedgerCommandRequest {
  /** The protocol that defines the command. */
  readonly ledger: string;
  readonly command: LedgerCommand<SetNode, DumpCommandPorts>;
  /** `node` is needed only if the config has several nodes of this protocol. */
  readonly options: LedgerCommandOptions & { readonly node?: string };
}

/** Runs one of a ledger's own commands, such as MultiChain's `sync-standby`, for a node of the config. */
export async function runLedgerCommand(
  ctx: Context,
  { ledger, command, options }: LedgerCommandRequest,
): Promise<LedgerCommandResult> {
  const { config } = ctx;
  const nodes = config.nodes.filter(({ protocol }) => protocol === ledger);
  const node = nodes.length === 0 ? undefined : requireNamedOrOnlyNode({ ...config, nodes }, options.node);
  if (node === undefined || !isSetNode(node)) {
    throw new UnknownNode(`the config has no node of protocol ${ledger}`, 'Name another config with --config.');
  }
  return withRecording(ctx, `${ledger} ${command.name}`, async (watching) => {
    const ports = createLedgerCommandPorts(watching, node, await watching.openVault(), options);
    return command.run(withAbsoluteComposeFolder(node, ctx.path), ports);
  });
}

/** Makes the node's Compose folder absolute, because printed commands may be pasted in any directory. */
function withAbsoluteComposeFolder(node: SetNode, toAbsolutePath: (relative: string) => string): SetNode {
  const compose = node.deployment?.compose;
  return compose === undefined
    ? node
    : { ...node, deployment: { compose: { ...compose, dir: toAbsolutePath(compose.dir) } } };
}
