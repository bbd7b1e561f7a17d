import { Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { RefusalPolicy } from '#config/aws/recovery-mark.ts';
import type { MachineAccess } from '#config/aws/watched-machines.ts';
import { MESSAGE_SERVICES, type RouteNeeds } from '#core/aws/vpc-routes.ts';
import { type AwsTarget, addStackOutput } from '../app/aws-target.ts';
import { checkRequiredParts, markPartAdded, type RequiredPart } from '../app/own-app.ts';
import { addRemarks, type Remark } from '../app/remarks.ts';
import { omitUnknownRegion } from '../app/unknown-region.ts';
import { formatVpcEndpoints, listCaptureVpcEndpoints } from '../network/private-network.ts';
import { grantNamedMachines } from '../operator/machines.ts';
import { PublishedConfig } from '../operator/published-config.ts';
import type { Settings } from '../props.ts';
import type { RecoveryScope } from '../recovery/scope.ts';
import { RecoveryWorkflow } from '../recovery/workflow.ts';
import { setRefusalPolicy } from '../refusals.ts';
import { LedgerBackup, type LedgerBackupProps } from '../sets/ledger-backup.ts';
import { warnOfManyWeakReferences } from './weak-references.ts';

export interface GroupBackupProps extends LedgerBackupProps {
  /** Notes and warnings about these nodes, which `cdk` prints during synthesis. Default: none. */
  readonly remarks?: readonly Remark[];
  /** During a recovery, `cdk` only warns of what it would refuse. Default: it refuses. */
  readonly refusals?: RefusalPolicy;
  /** States that this is a recovery, without a date. Remove it afterwards. Default: `refusals` decides. */
  readonly hasAdoptedVault?: boolean;
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
  /** What the functions of all parts call from `aws.vpc`, for the output `Endpoints`. Default: no output. */
  readonly functionNeeds?: RouteNeeds | undefined;
  /** The other constructs that the config needs. `cdk` reports each that the app lacks. Default: none. */
  readonly requiredParts?: readonly RequiredPart[];
  /** The config as it was written, which is published for `--stack` and stored in the vault. Default: none. */
  readonly document?: Settings | undefined;
  /** What the recovery workflow may restore. It needs `document`. Default: no workflow. */
  readonly recovery?: RecoveryScope | undefined;
  /** The existing roles of the nodes' machines, which get their permissions. Default: none. */
  readonly machineAccess?: readonly MachineAccess[] | undefined;
}

const NO_DOCUMENT: Remark = {
  id: 'ledgerhold:no-document',
  text: 'this backup stores no config, so `--stack` does not work, and a new machine cannot fetch one: give it the `document` of `backupsOf`, or keep a copy of the config outside the account',
  warns: true,
};

const DURING_RECOVERY: RefusalPolicy = {
  refuses: false,
  note: 'This is only a warning because of `hasAdoptedVault`. Remove that prop after the recovery.',
};

/** A `LedgerBackup` that also emits synthesis warnings, and the stack outputs that the user needs after deploying. */
export class GroupBackup extends LedgerBackup {
  constructor(scope: Construct, id: string, props: GroupBackupProps) {
    super(scope, id, props, props.aws);
    setRefusalPolicy(this, props.hasAdoptedVault === true ? DURING_RECOVERY : props.refusals);
    addRemarks(this, omitUnknownRegion(this, props.remarks ?? []));
    markPartAdded(this.storage, `group-${props.group ?? 1}`);
    if (props.requiredParts !== undefined) checkRequiredParts(this, this.storage, props.requiredParts);
    this.#addEndpointOutputs(props);
    if (props.storage === undefined) {
      this.#addConfigOutputs();
      warnOfManyWeakReferences(this);
    }
    const { document, earlierKeys, recipients } = props;
    if (document !== undefined) new PublishedConfig(this, 'Config', this, { document, earlierKeys, recipients });
    else if (props.storage === undefined) addRemarks(this, [NO_DOCUMENT]);
    if (props.recovery !== undefined) new RecoveryWorkflow(this, 'Recovery', this, props.recovery);
    grantNamedMachines(this.storage, props.machineAccess ?? []);
  }

  /** With `aws.vpc`, `Endpoints` is about that VPC, and the nodes' list gets another name unless they share it. */
  #addEndpointOutputs({ vpc, aws, fargate = {}, probes = [], functionNeeds }: GroupBackupProps): void {
    const forProbes = probes.length > 0 ? ['lambda'] : [];
    const ofNodes = vpc ? [...listCaptureVpcEndpoints(Object.keys(fargate).length > 0), ...forProbes] : [];
    if (functionNeeds === undefined) {
      if (vpc !== undefined) addStackOutput(this, 'Endpoints', formatVpcEndpoints(this, ofNodes));
      return;
    }

    const isShared = vpc?.id === aws?.vpc?.id;
    const services = [...new Set([...functionNeeds.services, ...MESSAGE_SERVICES, ...(isShared ? ofNodes : [])])];
    addStackOutput(this, 'Endpoints', formatVpcEndpoints(this, services, functionNeeds.remote));
    if (vpc !== undefined && !isShared) addStackOutput(this, 'NodeEndpoints', formatVpcEndpoints(this, ofNodes));
  }

  /** Adds stack outputs with the `ledgerhold.yaml` values that the CLI needs, ready to paste. */
  #addConfigOutputs(): void {
    const { bucket, network, signingKey, envelopeKey } = this.storage;
    const { region } = Stack.of(this);
    const values = {
      VaultForConfig: `{ s3: { bucket: ${bucket.bucketName}, prefix: ${network}, region: ${region} } }`,
      SigningForConfig: `{ kms: '${signingKey.keyArn}' }`,
      EncryptionForConfig: `{ kms: '${envelopeKey.keyArn}' }`,
    };
    for (const [name, value] of Object.entries(values)) addStackOutput(this, name, value);
  }
}
