import type { App } from 'aws-cdk-lib';
import type { Config } from '../src/config/schema.ts';
import { getStackName } from '../src/core/deployed-names.ts';
import { buildBackupProps, type GroupProps } from './backup-props.ts';
import { ChainBackup, type ChainBackupProps } from './chain/backup.ts';
import { listChainNodes } from './chain/nodes.ts';
import { buildDrillsProps } from './drills/drills.ts';
import { DrillStack } from './drills/stack.ts';
import { GroupBackup } from './group-backup.ts';
import { DeliveryStack, hasMembersWithAwsAccount } from './members/delivery-stack.ts';
import { NetworkStack } from './network-stack.ts';
import type { LedgerBackupProps } from './sets/ledger-backup.ts';

/** The backup of one group of a config's nodes. The first group has the vault. */
export class BackupStack extends NetworkStack {
  readonly backup: GroupBackup;

  constructor(
    app: App,
    config: Config,
    props: GroupProps,
    sharedProps: Pick<LedgerBackupProps, 'storage' | 'watch'> = {},
  ) {
    const { network, group } = props;
    super(app, config, getStackName(network, { group }), `Ledgerhold: backup of ${network}`);
    this.backup = new GroupBackup(this, 'LedgerBackup', { ...props, ...sharedProps });
  }
}

/**
 * All stacks of a network: one for each group of nodes and each chain, one for deliveries, and one for
 * drills. The first has the vault.
 */
export function createBackupStacks(
  app: App,
  config: Config,
): readonly [BackupStack, ...(BackupStack | ChainStack | DeliveryStack | DrillStack)[]] {
  const [first, ...others] = buildBackupProps(config);
  const main = new BackupStack(app, config, first);
  const { storage, watch } = main.backup;
  const groups = others.map((props) => new BackupStack(app, config, props, { storage, watch }));
  const members = hasMembersWithAwsAccount(config);
  const chains = listChainNodes(config).map(
    (chain, n) => new ChainStack(app, config, { chain, storage, watch, group: others.length + 2 + n, members }),
  );
  const deliveries = !members ? [] : [new DeliveryStack(app, config, { storage, watch })];
  const drilled = buildDrillsProps(config);
  const drills = drilled === undefined ? [] : [new DrillStack(app, config, { ...drilled, storage, watch })];
  return [main, ...groups, ...chains, ...deliveries, ...drills];
}

/** One chain of the network, in its own stack, so that it can be added and removed alone. */
export class ChainStack extends NetworkStack {
  readonly chain: ChainBackup;

  constructor(app: App, config: Config, props: Omit<ChainBackupProps, 'network' | 'timeZone'>) {
    const { network, timeZone } = config;
    const { node } = props.chain;
    super(app, config, getStackName(network, { chain: node }), `Ledgerhold: the chain ${node} of ${network}`);
    this.chain = new ChainBackup(this, 'ChainBackup', { ...props, network, timeZone });
  }
}
