import { Duration } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { ChainTick } from '#core/chain/settings.ts';
import { agreeEnd } from '#lambdas/agree-end/contract.ts';
import { claimChainSlot } from '#lambdas/claim-chain-slot/contract.ts';
import { exportRange } from '#lambdas/export-range/contract.ts';
import { planRanges } from '#lambdas/plan-ranges/contract.ts';
import { type SealSettings, sealChain } from '#lambdas/seal-chain/contract.ts';
import { storeKeys } from '#lambdas/store-keys/contract.ts';
import { allowStartingExecutions } from '../permissions/grants.ts';
import { FailRun } from '../sets/fail-run.ts';
import { StepLambda, type StepOf } from '../steps/step-lambda.ts';
import { getSigningEnvironment, type Storage } from '../storage/storage.ts';
import type { ChainAccess } from './access.ts';
import { buildKeySecretAccess } from './key-secrets.ts';

export interface ChainStepOptions {
  /** The initial schedule settings, which apply until they are changed in the vault. */
  readonly tick: ChainTick;
  /** ARN of the state machine that delivers to the members. Absent if there are none. */
  readonly deliveries?: string | undefined;
  /** The text of the genesis file. Absent if the validators' seals cannot be checked. */
  readonly genesis?: string | undefined;
  readonly sealSettings?: SealSettings | undefined;
}

/** The Lambdas that a chain's workflow calls, each with its own role. */
export class ChainSteps extends Construct {
  readonly claimChainSlot: StepLambda<typeof claimChainSlot>;
  readonly agreeEnd: StepLambda<typeof agreeEnd>;
  readonly planRanges: StepLambda<typeof planRanges>;
  readonly exportRange: StepLambda<typeof exportRange>;
  readonly sealChain: StepLambda<typeof sealChain>;
  readonly failRun: FailRun;
  /** Undefined if the chain names no secrets with keys. */
  readonly storeKeys: StepLambda<typeof storeKeys> | undefined;

  constructor(
    scope: Construct,
    id: string,
    storage: Storage,
    access: ChainAccess,
    { tick, deliveries, genesis, sealSettings = {} }: ChainStepOptions,
  ) {
    super(scope, id);
    this.claimChainSlot = new StepLambda(this, 'ClaimSlot', {
      step: claimChainSlot,
      timeout: Duration.minutes(1),
      environment: { ...storage.lockingEnvironment, TICK: JSON.stringify(tick) },
      grant: (role) =>
        storage.grant(role, {
          read: ['format.json', 'leases/*', 'chain/*/manifests/*', 'settings/*'],
          writeOnce: ['format.json', 'leases/*'],
        }),
    });
    this.agreeEnd = new StepLambda(this, 'AgreeEnd', {
      step: agreeEnd,
      // Enough to read the stored history and query the nodes in up to 40 rounds; a silent node costs 30 s.
      timeout: Duration.minutes(15),
      vpc: access.vpc,
      environment: { ...storage.lockingEnvironment, ...access.environment },
      grant: (role) => {
        storage.grant(role, {
          // Reads chain files too: if the monitor node lags, its block 1 is compared with the first stored file's.
          read: ['leases/*', 'keys/*', 'chain/*'],
          writeOnce: ['leases/*', 'chain/*/runs/*'],
        });
        access.grant(role);
      },
    });
    this.planRanges = new StepLambda(this, 'PlanRanges', {
      step: planRanges,
      timeout: Duration.minutes(1),
      environment: { ...storage.lockingEnvironment, BLOCKS_PER_FILE: String(access.blocksPerFile) },
      grant: (role) =>
        storage.grant(role, {
          read: ['leases/*', 'chain/*/manifests/*', 'chain/*/records/*', 'chain/*/runs/*'],
          writeOnce: ['leases/*'],
        }),
    });
    this.exportRange = new StepLambda(this, 'ExportRange', {
      step: exportRange,
      // A file of 100,001 blocks takes 30 s at 3,400 blocks a second, and 2 minutes with blocks of 12 KB.
      timeout: Duration.minutes(15),
      settings: { genesis },
      // One full CPU, because this step verifies and compresses all blocks.
      memoryMiB: 1769,
      vpc: access.vpc,
      environment: { ...storage.lockingEnvironment, ...access.environment },
      grant: (role) => {
        storage.grant(role, {
          read: ['leases/*', 'chain/*'],
          // This pattern matches chain files but neither manifests nor agreements, although `*` also matches `/`.
          writeOnce: ['leases/*', 'chain/*-block-*.rlp*', 'chain/*/records/*.json', 'chain/*/validators/*'],
        });
        access.grant(role);
      },
    });
    const keys = buildKeySecretAccess(storage, access, sealSettings);
    this.sealChain = new StepLambda(this, 'SealChain', {
      step: sealChain,
      // After a change of the genesis, it checks the seals of stored files.
      timeout: Duration.minutes(15),
      settings: { ...keys.settings, genesis },
      ...(genesis !== undefined && { memoryMiB: 1769 }),
      vpc: access.vpc,
      environment: {
        ...getSigningEnvironment(storage),
        ...access.environment,
        DELIVERIES: deliveries ?? '',
        ...keys.environment,
      },
      grant: (role) => {
        storage.grant(role, {
          read: ['leases/*', 'keys/*', 'chain/*', 'format.json', 'evidence/*', 'ledgers/ethereum/node-ids/*'],
          writeOnce: [
            'leases/*',
            'keys/*',
            'chain/*/manifests/*',
            'chain/*/genesis/*',
            'chain/*/validators/*',
            'evidence/*',
            'ledgers/ethereum/node-ids/*',
          ],
        });
        storage.grantSigning(role, 'It signs manifests, and stores the public key beside them.');
        access.grant(role);
        keys.grant(role);
        const because = 'It starts a delivery to the members right after the seal.';
        allowStartingExecutions(role, deliveries === undefined ? [] : [deliveries], because);
      },
    });
    this.failRun = new FailRun(this, storage);

    const { keySecrets, recipients } = keys.settings;
    if (keySecrets === undefined) return;
    this.storeKeys = new StepLambda(this, 'StoreKeys', {
      step: storeKeys,
      // Silent nodes cost some minutes.
      timeout: Duration.minutes(10),
      settings: { keySecrets, recipients },
      vpc: access.vpc,
      environment: { ...getSigningEnvironment(storage), ...access.environment, ...keys.environment },
      grant: (role) => {
        storage.grant(role, {
          read: ['keys/*', 'format.json', 'evidence/*', 'ledgers/ethereum/node-ids/*'],
          writeOnce: ['keys/*', 'evidence/*'],
        });
        storage.grantSigning(role, 'It signs the records of the validators’ keys.');
        access.grant(role);
        keys.grant(role);
      },
    });
  }

  get all(): StepOf<ChainSteps>[] {
    const { claimChainSlot, agreeEnd, planRanges, exportRange, sealChain, failRun, storeKeys } = this;
    const steps = [claimChainSlot, agreeEnd, planRanges, exportRange, sealChain, failRun];
    return storeKeys === undefined ? steps : [...steps, storeKeys];
  }
}
