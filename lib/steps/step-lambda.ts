import { join } from 'node:path';
import { Duration, Stage } from 'aws-cdk-lib';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { Architecture, type CfnFunction, Code, Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs';
import { JitterType, JsonPath, TaskInput, Timeout } from 'aws-cdk-lib/aws-stepfunctions';
import { LambdaInvoke } from 'aws-cdk-lib/aws-stepfunctions-tasks';
import { Construct } from 'constructs';
import type { VpcPlacement } from '#config/nodes.ts';
import type { ErrorClass } from '#core/errors.ts';
import {
  type AnyStep,
  type EnvOf,
  type InputOf,
  LAMBDA_INACTIVE_ERRORS,
  type SettingsOf,
  type SettingsPointer,
  toCamelCase,
} from '#core/step.ts';
import { ensureStepBundleFolder, stageBundle } from '../bundle-step.ts';
import { findFunctionVpc } from '../network/function-vpc.ts';
import { allowVpcAttachment, importVpcPlacement } from '../network/private-network.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { addRolePermission, allowLogging } from '../permissions/grants.ts';
import { refuseChangedArn } from '../permissions/roles.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { containsToken } from './contains-token.ts';
import { findFunctionSettings } from './function-settings.ts';
import { NODE_RUNTIME } from './runtime.ts';
import { buildSettingsVariable } from './settings-variable.ts';
import { buildJsonPathPayload, type Ref } from './state-ref.ts';

/** A step with settings needs them. They override what `provideFunctionSettings` offers. */
export type StepLambdaProps<S extends AnyStep> = FunctionProps<S> &
  (undefined extends SettingsOf<S> ? { readonly settings?: never } : { readonly settings: SettingsOf<S> });

interface FunctionProps<S extends AnyStep> {
  readonly step: S;
  /** Exactly the environment variables that the step's contract declares. */
  readonly environment: EnvOf<S>;
  /** Adds the step's permissions to its role. Logging is already allowed. */
  readonly grant?: (role: Role) => void;
  /** A fixed name for its role, if policies of other accounts name it. Default: CloudFormation chooses one. */
  readonly roleName?: string;
  /** Set if such policies exist: the path with which they name it. */
  readonly namedAs?: { readonly rolePath: string | undefined } | undefined;
  /** The Lambda's timeout, at most 15 minutes. */
  readonly timeout: Duration;
  /** The private network for its calls. Default: that of `aws.vpc`, or none. */
  readonly vpc?: VpcPlacement | undefined;
  /** Default: 512 MiB, which gives a third of a CPU. The bundle then loads in less than a second. */
  readonly memoryMiB?: number;
}

/** Any step of a construct. An inferred type would put the steps' schemas, and zod, into the published declarations. */
export type StepOf<Steps> = Extract<Steps[Exclude<keyof Steps, 'all'>], { readonly step: AnyStep }>;

/** When and how often to retry. */
export interface StepRetryPolicy {
  readonly interval: Duration;
  readonly backoffRate: number;
  readonly maxAttempts: number;
  readonly maxDelay?: Duration;
  /** Disables jitter. By default retry delays are random, so that calls that failed together do not retry together. */
  readonly steady?: true;
}

/** A retry policy for specific transient errors. */
export interface StepRetry extends StepRetryPolicy {
  readonly on: readonly ErrorClass[];
}

export interface TaskProps<S extends AnyStep, Retries extends readonly StepRetry[]> {
  readonly input: { readonly [Field in keyof InputOf<S>]-?: Ref<InputOf<S>[Field]> };
  /** The task's retry policies. The type accepts only errors that the step's contract declares. */
  readonly retries?: Retries & {
    readonly [I in keyof Retries]: { readonly on: Listed<Retries[I]['on'], S['errors'][number]> };
  };
}

/**
 * Replaces each class that is not exactly one of `Errors` by `never`. A class with the same shape is not enough,
 * because retries match names.
 */
type Listed<On extends readonly ErrorClass[], Errors> = {
  readonly [I in keyof On]: Errors extends On[I] ? (On[I] extends Errors ? On[I] : never) : never;
};

/**
 * Errors of Lambda itself when it is throttled or fails. Not ClientExecutionTimeout, because that call may still run.
 */
const SERVICE_ERRORS = [
  'Lambda.TooManyRequestsException',
  'Lambda.ServiceException',
  'Lambda.AWSLambdaException',
  'Lambda.SdkClientException',
];
/** Retries `SERVICE_ERRORS` for up to 2 + 4 + 8 + 16 + 30 + 30 = 90 s, which outlasts a deployment or a burst. */
const SERVICE_RETRY = { interval: Duration.seconds(2), backoffRate: 2, maxAttempts: 6, maxDelay: Duration.seconds(30) };

/** Retries for 300 s while AWS reactivates a Lambda that was idle for weeks. The run's lease lasts 600 s more. */
const WAKE_UP_RETRY = {
  errors: LAMBDA_INACTIVE_ERRORS.map((name) => `Lambda.${name}`),
  interval: Duration.seconds(20),
  backoffRate: 1,
  maxAttempts: 15,
};

/** The task's timeout exceeds the Lambda's by this much, so that a retry never overlaps the first invocation. */
const TIMEOUT_MARGIN = Duration.minutes(1);

/** Context key of an app that is made only for its definitions or templates, and never deployed. */
export const UNBUNDLED = 'ledgerhold:unbundled';
const NO_CODE = Code.fromInline("throw new Error('this template was made without its code')");

/** The Lambda of a step with its role, and the tasks that call it. */
export class StepLambda<const S extends AnyStep> extends Construct {
  readonly step: S;
  readonly lambda: LambdaFunction;
  readonly role: Role;
  /** The settings next to its code. Undefined if the step has none. */
  readonly settings: object | undefined;
  readonly #timeout: Duration;

  constructor(scope: Construct, id: string, props: StepLambdaProps<S>) {
    super(scope, id);
    this.step = props.step;
    const given = props.settings as object | undefined;
    this.settings = given && { ...findFunctionSettings(this, props.step.name), ...given };
    const variable = buildSettingsVariable(this, props.step.name, this.settings);
    this.#timeout = props.timeout;
    const named = props.roleName === undefined ? {} : { roleName: props.roleName };
    const role = new Role(this, 'Role', { ...named, assumedBy: new ServicePrincipal('lambda.amazonaws.com') });
    this.role = role;
    if (props.namedAs && props.roleName) refuseChangedArn(role, props.roleName, props.namedAs.rolePath);
    const logGroup = new LogGroup(this, 'Logs', { retention: RetentionDays.THREE_MONTHS });
    allowLogging(role, logGroup);
    const vpc = props.vpc ?? findFunctionVpc(scope);
    if (vpc !== undefined) allowVpcAttachment(role);
    addRolePermission(role, {
      because: 'It writes its part of a run’s trace. X-Ray has no narrower resource.',
      actions: ['xray:PutTraceSegments', 'xray:PutTelemetryRecords'],
      resources: ['*'],
    });
    this.lambda = new LambdaFunction(this, 'Function', {
      role,
      logGroup,
      runtime: NODE_RUNTIME,
      architecture: Architecture.ARM_64,
      code: this.#buildCode(variable?.name),
      handler: 'index.handler',
      environment: { ...props.environment, ...(variable && { [variable.name]: variable.value }) },
      timeout: props.timeout,
      memorySize: props.memoryMiB ?? 512,
      ...(vpc && importVpcPlacement(this, vpc)),
    });
    // CDK's `tracing` prop is avoided, because it would add a permission without a recorded reason.
    (this.lambda.node.defaultChild as CfnFunction).tracingConfig = { mode: 'Active' };
    const reason = 'The bundles are tested on this runtime, also when a newer aws-cdk-lib knows a later one.';
    acknowledge(this.lambda, 'AwsSolutions-L1', reason);
    props.grant?.(role);
  }

  #buildCode(inVariable: string | undefined): Code {
    const bundled = inVariable === undefined ? this.settings : ({ inVariable } satisfies SettingsPointer);
    if (containsToken(bundled)) {
      const remedy = 'Give fixed values for `recipients`, `members`, `secondVault` and `aws.tags`.';
      throw new PropsInvalid(`a token cannot be written into the code of ${this.node.path}`, remedy);
    }

    if (this.node.tryGetContext(UNBUNDLED) === true) return NO_CODE;
    if (bundled === undefined) return Code.fromAsset(ensureStepBundleFolder(this.step.name));

    const parent = join(Stage.of(this)?.outdir ?? 'cdk.out', 'with-settings');
    return Code.fromAsset(stageBundle(this.step.name, bundled, parent));
  }

  /** A state that calls this step, and stores its output in the run's state under the step's name. */
  task<const Retries extends readonly StepRetry[] = []>(id: string, props: TaskProps<S, Retries>): LambdaInvoke {
    const { input, retries = [] } = props;
    const task = new LambdaInvoke(this, id, {
      lambdaFunction: this.lambda,
      payload: TaskInput.fromObject(buildJsonPathPayload(input)),
      payloadResponseOnly: true,
      // CDK's own list would also retry calls that may still be running.
      retryOnServiceExceptions: false,
      resultPath: JsonPath.stringAt(`$.${toCamelCase(this.step.name)}`),
      taskTimeout: Timeout.duration(this.#timeout.plus(TIMEOUT_MARGIN)),
    });
    const jitterStrategy = JitterType.FULL;
    task.addRetry({ errors: SERVICE_ERRORS, ...SERVICE_RETRY, maxDelay: SERVICE_RETRY.maxDelay, jitterStrategy });
    task.addRetry(WAKE_UP_RETRY);
    for (const { on, steady, ...policy } of retries) {
      task.addRetry({
        errors: on.map(({ name }) => name),
        ...policy,
        jitterStrategy: steady ? JitterType.NONE : jitterStrategy,
      });
    }
    return task;
  }
}
