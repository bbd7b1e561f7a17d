import { type App, CfnOutput, Token } from 'aws-cdk-lib';
import { AnyPrincipal, Effect, PolicyStatement, type Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { Bucket } from 'aws-cdk-lib/aws-s3';
import { planCopyDrillTasks } from '#config/aws/drill-tasks.ts';
import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import { findCopyQuotaOverruns } from '#config/aws/problems.ts';
import { decideRefusals } from '#config/aws/recovery-mark.ts';
import { getSecondFunctionNeeds } from '#config/aws/vpc-needs.ts';
import { getMachineSchedules } from '#config/aws/watched-machines.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getInitialChainSettings, getIntervalSeconds } from '#config/sets/every.ts';
import { AUDITS_PREFIX } from '#core/audit/audit.ts';
import {
  getSecondVaultKeyAlias,
  getSecondVaultRoleName,
  getSecondVaultStackName,
  getSnapshotSharingRoleName,
} from '#core/aws/deployed-names.ts';
import { MESSAGE_SERVICES } from '#core/aws/vpc-routes.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import { toLockPolicy } from '#core/storage/object-lock.ts';
import { selectCopyRetention } from '#lambdas/prune-copies/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import { AlarmTopics } from '../alarms/topics.ts';
import { addRemarks, toRemark } from '../app/remarks.ts';
import { setFunctionVpc } from '../network/function-vpc.ts';
import { NetworkStack } from '../network/network-stack.ts';
import { formatVpcEndpoints } from '../network/private-network.ts';
import { setUploadEncryption } from '../permissions/bucket-encryption.ts';
import { applyRolePath } from '../permissions/roles.ts';
import { setRefusalPolicy } from '../refusals.ts';
import { RenewLocks } from '../retention/renew-locks.ts';
import type { OwnVault } from '../storage/own-vault.ts';
import { createOrImportRetainedKey } from '../storage/retained-key.ts';
import { getSecondVaultLocation, type SecondPlace } from '../storage/second-vault-location.ts';
import { avoidAccessLogAcls, createVaultBucket, importRetainedBucket } from '../storage/vault-bucket.ts';
import { listTransitionRules } from './cold-storage.ts';
import { CopyDrills } from './copy-drills.ts';
import { COPY_RECORDS_PATTERN } from './copy-snapshots.ts';
import { PruneCopies } from './prune-copies.ts';
import { admitRole, READ_BACK_READER, REPORT_READER } from './readers.ts';
import { chooseSecondStage, refuseForeignPipeline } from './second-stage.ts';
import { createSnapshotCopyRole, type SnapshotOrigin } from './snapshot-keeper.ts';
import { WatchCopies } from './watch-copies.ts';

/**
 * The second vault: a bucket and its key in another account or Region. The owner of that account deploys it. One role
 * of the first account may add, read and list. The bucket outlives its stack, and the first account.
 */
export class SecondVaultStack extends NetworkStack {
  readonly bucket: Bucket;
  /** Encrypts the bucket and the copies of snapshots. */
  readonly key: Key;
  /** The role that copies snapshots into this account. */
  readonly keeper: Role;

  constructor(
    app: App,
    config: Config,
    { account, region, bucket, prefix, serverSideEncryption }: SecondPlace,
    from: Pick<SnapshotOrigin, 'account' | 'region'>,
  ) {
    const { network } = config;
    const regionInNames = getRegionIfUsedInNames(config);
    const sidSuffix = `Ledgerhold: second vault of ${network}`;
    super(app, config, getSecondVaultStackName(network, regionInNames), sidSuffix, { account, region });
    const policyOfRefusals = decideRefusals(config, new Date());
    setRefusalPolicy(this, policyOfRefusals);
    if (from.account !== account) refuseForeignPipeline(this, policyOfRefusals);
    // The owner of the second account may deploy this stack alone.
    addRemarks(this, findCopyQuotaOverruns(config).map(toRemark));
    avoidAccessLogAcls(this);
    const origin = { network, ...from, namedRegion: regionInNames, rolePath: config.aws?.rolePath };
    applyRolePath(this, origin.rolePath);
    this.#placeFunctions(config);
    const retained = config.aws?.retained?.second;
    // A retained key keeps its policy, which already names the same roles.
    this.key = createOrImportRetainedKey(this, 'BucketKey', {
      network,
      purpose: 'Second',
      existing: retained?.key,
      description: 'encrypts the second vault and its copies of RDS snapshots. IF IT IS DELETED, ALL OF THEM ARE LOST.',
      // The first account uses the alias, because it cannot know the key's id.
      alias: getSecondVaultKeyAlias(network, regionInNames),
    });
    const where = { key: this.key, prefix, name: bucket };
    this.bucket =
      retained === undefined
        ? createVaultBucket(this, where)
        : (importRetainedBucket(this, { ...where, accessLogs: retained.accessLogs }) as Bucket);
    for (const rule of listTransitionRules(config, prefix)) this.bucket.addLifecycleRule(rule);
    setUploadEncryption(this.bucket, this.key, serverSideEncryption);
    const vault = { network, bucket: this.bucket, key: this.key, prefix };
    const write = ['s3:GetObject', 's3:PutObject', 's3:PutObjectRetention'];
    const keyUse = { sid: 'SealsAndOpens', actions: ['kms:Decrypt', 'kms:GenerateDataKey'] };
    admitRole(vault, origin, {
      name: 'Filler',
      roleName: getSecondVaultRoleName(network, regionInNames),
      objects: {
        sid: 'AddsAndReads',
        actions: [...write, 's3:AbortMultipartUpload', 's3:ListMultipartUploadParts'],
        keys: ['*'],
      },
      lists: ['s3:ListBucket', 's3:ListBucketMultipartUploads'],
      keyUse,
    });
    admitRole(vault, origin, {
      name: 'Teller',
      roleName: getSnapshotSharingRoleName(network, regionInNames),
      objects: { sid: 'SaysWhereCopiesLie', actions: write, keys: [COPY_RECORDS_PATTERN] },
      lists: ['s3:ListBucket'],
      keyUse,
    });
    for (const reader of [READ_BACK_READER, ...(config.aws?.reports === undefined ? [] : [REPORT_READER])])
      admitRole(vault, origin, {
        name: reader.name,
        roleName: reader.getRoleName(network, regionInNames),
        objects: { sid: 'ReadsDocuments', actions: ['s3:GetObject'], keys: reader.patterns },
        lists: ['s3:ListBucket'],
        keyUse: { sid: 'Decrypts', actions: ['kms:Decrypt'] },
      });
    if (from.account !== account) restrictFirstAccount(this.bucket, prefix, from.account);
    this.keeper = createSnapshotCopyRole(this, this.key, origin);
    this.#addOwnChecks(config, vault, from);
    new CfnOutput(this, 'Url', { value: this.bucket.s3UrlForObject(prefix) });
  }

  #placeFunctions(config: Config): void {
    const vpc = config.secondVault?.vpc;
    if (vpc === undefined) return;

    setFunctionVpc(this, vpc);
    const { services, remote } = getSecondFunctionNeeds(config);
    new CfnOutput(this, 'Endpoints', { value: formatVpcEndpoints(this, [...services, ...MESSAGE_SERVICES], remote) });
  }

  /** Adds the alarms, restore tests and retention, which work without the first account. */
  #addOwnChecks(config: Config, vault: OwnVault, { account, region }: RdsLocation): void {
    const { network, timeZone, secondVault, notify } = config;
    const part = ['Second', ...[getRegionIfUsedInNames(config) ?? []].flat()];
    // A token of the first account's stack has no value in this one.
    const emails = notify?.emails?.filter((email) => !Token.isUnresolved(email)) ?? [];
    const pager = notify?.pager;
    const topics = new AlarmTopics(
      this,
      'Topics',
      network,
      { emails, ...(pager && !Token.isUnresolved(pager) && { pager }) },
      {},
      part,
    );
    new CfnOutput(this, 'AlarmTopic', { value: topics.all.topicArn });
    new CfnOutput(this, 'PagerTopic', { value: topics.pages.topicArn });
    new CfnOutput(this, 'MessageTopic', { value: topics.messages.topicArn });
    const nodes = config.nodes
      .filter((node) => node.enabled || isChainNode(node))
      .map((node) => ({
        node: node.name,
        everySeconds: getIntervalSeconds(node),
        ...(isChainNode(node) && { chain: getInitialChainSettings(node) }),
      }));
    const keep = secondVault?.retention;
    const watch = new WatchCopies(this, vault, { nodes, topics, part, retention: keep && { keep, timeZone } });
    const drills = planCopyDrillTasks(config);
    const { identitySecret } = secondVault?.drills ?? {};
    if (drills)
      new CopyDrills(this, vault, { ...drills, watch, topics, part, identitySecret, copiesOf: { account, region } });
    const lock = toLockPolicy(config.aws?.objectLock, 'deployed');
    if (lock.renew === true) new RenewLocks(this, { ...vault, network, lock, topics, part });
    const policy = selectCopyRetention(config);
    if (policy === undefined) return;

    const retention = new PruneCopies(this, vault, { ...policy, machines: getMachineSchedules(config) });
    retention.notifyBeforeExpiry(network, part, topics);
    new Alarms(this, 'Alarms', { network, topics, nodes: [], retain: retention.lambda, part });
  }
}

/** Undefined if the config has no second vault on AWS. */
export function createSecondVaultStack(app: App, config: Config): SecondVaultStack | undefined {
  const location = getSecondVaultLocation(config);
  if (location === undefined || config.aws === undefined) return undefined;
  const { account, region } = config.aws;
  return new SecondVaultStack(chooseSecondStage(app) as App, config, location, { account, region });
}

/** Nobody from the first account can delete anything here, or forge the results of this account's tests and audits. */
function restrictFirstAccount(bucket: Bucket, prefix: string, account: string): void {
  const conditions = { StringEquals: { 'aws:PrincipalAccount': account } };
  const deny = { effect: Effect.DENY, principals: [new AnyPrincipal()], conditions };
  bucket.addToResourcePolicy(
    new PolicyStatement({
      sid: 'FirstAccountDeletesNothing',
      ...deny,
      actions: [
        's3:DeleteObject',
        's3:DeleteObjectVersion',
        's3:BypassGovernanceRetention',
        's3:PutLifecycleConfiguration',
        's3:PutBucketPolicy',
        's3:DeleteBucketPolicy',
        's3:DeleteBucket',
        's3:PutBucketVersioning',
      ],
      resources: [bucket.bucketArn, bucket.arnForObjects('*')],
    }),
  );
  for (const [what, folder] of Object.entries({ Tests: COPY_DRILLS_PREFIX, Audits: AUDITS_PREFIX })) {
    const write = { actions: ['s3:PutObject'], resources: [bucket.arnForObjects(`${prefix}${folder}*`)] };
    bucket.addToResourcePolicy(new PolicyStatement({ sid: `FirstAccountRecordsNo${what}`, ...deny, ...write }));
  }
}
