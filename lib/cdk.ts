/**
 * The module `ledgerhold/cdk`, which CDK apps import. `Ledgerhold` is the whole backup of a network, in a stack of yours.
 * `createStacks(app, 'ledgerhold.yaml')` adds it as stacks of its own. The other constructs are its parts.
 */
import type { App, Stack } from 'aws-cdk-lib';
import { findUnprotectedSnapshots } from '#config/aws/unprotected.ts';
import { listRequiredParts } from './app/own-app.ts';
import { withConciseConstructorErrors, withConfigFile } from './app/read-config.ts';
import { toRemark } from './app/remarks.ts';
import { ChainBackup as BackupOfChain, type ChainBackupProps } from './chain/backup.ts';
import { Ledgerhold as NetworkBackup } from './construct/ledgerhold.ts';
import { createSecondVaultStack, type SecondVaultStack } from './copies/second-vault-stack.ts';
import { buildDrillsProps, type DrillsProps } from './drills/drills.ts';
import { buildDrillTasksProps, type DrillTasksProps } from './drills/tasks.ts';
import { listUntestedRemarks } from './drills/untested.ts';
import type { MemberApiProps } from './members/api.ts';
import { MemberBucket as BucketOfMember } from './members/bucket.ts';
import type { DeliveryProps } from './members/delivery.ts';
import { buildDeliveryProps, buildMemberApiProps } from './members/list.ts';
import { buildReportsProps, type ReportsProps } from './reports/reports.ts';
import { createAllStacks } from './stacks/all-stacks.ts';
import { buildBackupProps, buildChainProps, type GroupProps } from './stacks/backup-props.ts';
import { GroupBackup } from './stacks/group-backup.ts';
import { listUnusedKeyRemarks } from './stacks/unused-keys.ts';

export type { VpcPlacement as VpcPlace } from '#config/nodes.ts';
export type { BackupNode } from '#config/sets/backup-nodes.ts';
export type { CaptureSources } from '#core/aws/capture-sources.ts';
export type { Listeners } from './alarms/topics.ts';
export { Watch } from './alarms/watch.ts';
export type { ChainBackupProps } from './chain/backup.ts';
export { SecondVaultStack } from './copies/second-vault-stack.ts';
export { Drills, type DrillsProps } from './drills/drills.ts';
export { DrillTasks, type DrillTasksProps } from './drills/tasks.ts';
export type { MemberApiProps } from './members/api.ts';
export type * from './members/bucket-props.ts';
export { Delivery, type DeliveryProps } from './members/delivery.ts';
export { UpgradedMemberApi as MemberApi } from './members/upgraded-api.ts';
export type * from './props.ts';
export { Reports, type ReportsProps } from './reports/reports.ts';
export type { GroupProps } from './stacks/backup-props.ts';
export type { GroupBackupProps as LedgerBackupProps } from './stacks/group-backup.ts';
export { type SecondPlace } from './storage/second-vault-location.ts';
export { Storage } from './storage/storage.ts';

// Only these constructs can throw config errors from their constructors.
export const Ledgerhold: typeof NetworkBackup = withConciseConstructorErrors(NetworkBackup);
export type Ledgerhold = NetworkBackup;
export const LedgerBackup: typeof GroupBackup = withConciseConstructorErrors(GroupBackup);
export type LedgerBackup = GroupBackup;
export const ChainBackup: typeof BackupOfChain = withConciseConstructorErrors(BackupOfChain);
export type ChainBackup = BackupOfChain;
export const MemberBucket: typeof BucketOfMember = withConciseConstructorErrors(BucketOfMember);
export type MemberBucket = BucketOfMember;

/**
 * The props of one backup for each group of a config's nodes. A small network is one group. Pass `storage` and `watch`
 * of the first backup to the others. Throws `ConfigInvalid` with all problems.
 */
export const backupsOf = (file: string): readonly [GroupProps, ...GroupProps[]] =>
  withConfigFile(file, (config, document) => {
    const [first, ...others] = buildBackupProps(config);
    const remarks = [
      ...(first.remarks ?? []),
      ...listUnusedKeyRemarks(config),
      ...listUntestedRemarks(config, false),
      ...findUnprotectedSnapshots(config, document).map(toRemark),
    ];
    return [{ ...first, remarks, document, requiredParts: listRequiredParts(config) }, ...others];
  });

/**
 * Adds all stacks of a config to an app, with the names that spec/aws.md lists. Throws like `backupsOf`, also for
 * placeholders that `init --aws` has written.
 */
export const createStacks = (app: App, file: string): Stack[] =>
  withConfigFile(file, (config, document) => createAllStacks(app, config, document), { refusePlaceholders: true });

/** Adds only the second vault's stack, for an app of the second account. Undefined if the config has none on AWS. */
export const createSecondStack = (app: App, file: string): SecondVaultStack | undefined =>
  withConfigFile(file, (config) => createSecondVaultStack(app, config));

/** The props for drills. Undefined if the config has none. Add `storage` and `watch`. Throws like `backupsOf`. */
export const drillsOf = (file: string): Omit<DrillsProps, 'storage' | 'watch'> | undefined =>
  withConfigFile(file, buildDrillsProps);

/** Like `drillsOf`, for the restore tests in Fargate. */
export const drillTasksOf = (file: string): Omit<DrillTasksProps, 'storage' | 'watch'> | undefined =>
  withConfigFile(file, buildDrillTasksProps);

/** The props of a config's chains. Add `storage` and `watch` of the first backup. Throws like `backupsOf`. */
export const chainsOf = (file: string): readonly Omit<ChainBackupProps, 'storage' | 'watch'>[] =>
  withConfigFile(file, buildChainProps);

/** The props for deliveries to a config's members. Undefined if no member has an account. Throws like `backupsOf`. */
export const deliveryOf = (file: string): Pick<DeliveryProps, 'accounts' | 'off' | 'aws'> | undefined =>
  withConfigFile(file, buildDeliveryProps);

/**
 * The props for the API of members. Undefined if no member has an account, or if `aws` is missing. Throws like
 * `backupsOf`.
 */
export const memberApiOf = (file: string): Omit<MemberApiProps, 'storage'> | undefined =>
  withConfigFile(file, buildMemberApiProps);

/** The props for scheduled reports. Undefined without `aws.reports`. Add `storage` and `watch`. Throws like `backupsOf`. */
export const reportsOf = (file: string): Omit<ReportsProps, 'storage'> | undefined =>
  withConfigFile(file, buildReportsProps);
