import { CfnOutput, Duration, Stack } from 'aws-cdk-lib';
import {
  AccessLogFormat,
  AuthorizationType,
  type CfnRestApi,
  EndpointType,
  LambdaIntegration,
  LogGroupLogDestination,
  MethodLoggingLevel,
  RestApi,
  type StageOptions,
} from 'aws-cdk-lib/aws-apigateway';
import { AnyPrincipal, Effect, PolicyDocument, PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import { Construct } from 'constructs';
import { getDeliveryDispatchMachineName } from '#core/aws/deployed-names.ts';
import { ROUTES, type Route } from '#core/members/api.ts';
import type { MemberAccounts } from '#core/members/list.ts';
import { MEMBER_LOG_PATTERNS } from '#core/storage/vault-folders.ts';
import { type ApiEvent, type ChainDefaults, memberApi } from '#lambdas/member-api/contract.ts';
import { type AwsTarget, applyAwsTarget } from '../app/aws-target.ts';
import { markPartAdded } from '../app/own-app.ts';
import { findFunctionVpc } from '../network/function-vpc.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { allowStartingExecutions, getStackMachineArn } from '../permissions/grants.ts';
import { createScheduleRole } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { Storage } from '../storage/storage.ts';

export interface MemberApiProps {
  /** The vault of the network's first backup, which stores the member registry. */
  readonly storage: Storage;
  /** Maps each member id to the AWS account that may call the API for that member. */
  readonly members: MemberAccounts;
  /** Maps each chain name to its backup settings in the config. */
  readonly chains: ChainDefaults;
  /** Whether API Gateway logs each call. The account must have a logging role for it. Default: false. */
  readonly logs?: boolean | undefined;
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
}

/** The API's version, which begins every path. */
const STAGE = 'v1';

/** Enough for a person or a paginating client. A higher rate indicates a client stuck in a loop. */
const THROTTLE = { throttlingRateLimit: 10, throttlingBurstLimit: 20 };

const routes = Object.values(ROUTES) as readonly Route[];

/**
 * The API with which members register, and the operator changes how chains are backed up. Each call must be signed. The
 * resource policy lets other accounts call it.
 */
export class MemberApi extends Construct {
  readonly step: StepLambda<typeof memberApi>;
  readonly api: RestApi;

  constructor(scope: Construct, id: string, { storage, members, chains, aws, logs = false }: MemberApiProps) {
    super(scope, id);
    markPartAdded(storage, 'member-api');
    applyAwsTarget(this, aws);
    const deliveries = getStackMachineArn(this, getDeliveryDispatchMachineName(storage.network));
    this.step = new StepLambda(this, 'Answer', {
      step: memberApi,
      // API Gateway waits at most this long.
      timeout: Duration.seconds(29),
      memoryMiB: 1024,
      environment: { ...storage.environment, DELIVERIES: deliveries },
      settings: { members, chains, namedRegion: storage.namedRegion, rolePath: storage.rolePath },
      grant: (role) => {
        const because = 'It starts a check and a delivery right after a member has registered or changed something.';
        allowStartingExecutions(role, [deliveries], because);
        storage.grant(role, {
          // Includes the chain files, because a presigned URL has only its signer's permissions.
          read: ['keys/*', 'settings/*', ...MEMBER_LOG_PATTERNS, 'leases/*', 'chain/*'],
          writeOnce: ['members/*', 'settings/*'],
          setsLocks: false,
        });
      },
    });
    this.api = this.#createRestApi(storage.network, logs);
    const integration = new LambdaIntegration(this.step.lambda, { allowTestInvoke: false });
    const requestValidator = this.api.addRequestValidator('Valid', {
      validateRequestBody: true,
      validateRequestParameters: true,
    });
    for (const { method, path } of routes) {
      const requestParameters = { 'method.request.path.id': true };
      this.api.root.resourceForPath(path).addMethod(method, integration, { requestValidator, requestParameters });
    }
    new CfnOutput(this, 'Url', { value: this.api.url });
    if (findFunctionVpc(this) !== undefined) this.#keepFunctionActive();
  }

  /** In a VPC, a function becomes inactive after 14 days without a call, and API Gateway does not retry the next one. */
  #keepFunctionActive(): void {
    const { functionArn: arn } = this.step.lambda;
    const { roleArn } = createScheduleRole(this, {
      because: 'A call every few days keeps the function’s network interface.',
      actions: ['lambda:InvokeFunction'],
      resources: [arn],
    });

    // No route has this path, so the function reads and changes nothing.
    const event: ApiEvent = { httpMethod: 'GET', path: '/', isBase64Encoded: false, requestContext: { identity: {} } };
    new CfnSchedule(this, 'KeepActive', {
      description: 'Ledgerhold: keeps the function of the members’ API active',
      scheduleExpression: 'rate(3 days)',
      flexibleTimeWindow: { mode: 'OFF' },
      target: { arn, roleArn, input: JSON.stringify(event) },
    });
  }

  #createRestApi(network: string, hasLogs: boolean): RestApi {
    const api = new RestApi(this, 'Api', {
      restApiName: `ledgerhold-${network}-members`,
      description: `Ledgerhold: members of ${network}`,
      endpointConfiguration: { types: [EndpointType.REGIONAL] },
      policy: buildMemberAccessPolicy(Stack.of(this).account),
      deployOptions: { stageName: STAGE, ...THROTTLE, tracingEnabled: true, ...(hasLogs && buildLogOptions(this)) },
      // An account has one logging role for all APIs of a Region, and CDK would replace it.
      cloudWatchRole: false,
      defaultMethodOptions: { authorizationType: AuthorizationType.IAM },
    });
    // The API accepts only TLS 1.3. That security policy needs `STRICT` mode: a request's host must be the API's own.
    const { defaultChild } = api.node;
    Object.assign(defaultChild as CfnRestApi, { securityPolicy: TLS, endpointAccessMode: 'STRICT' });
    const unlogged = 'Logs need the account’s one logging role, which is its owner’s. `aws.apiLogs` turns them on.';
    for (const id of hasLogs ? [] : ['AwsSolutions-APIG1', 'AwsSolutions-APIG6']) acknowledge(api, id, unlogged);
    const users = 'The callers are roles of other organisations. AWS checks their signatures, so there are no users.';
    acknowledge(this, 'AwsSolutions-COG4', users);
    const strangers = 'AWS refuses unsigned calls before a firewall would see them, and the log names each account.';
    acknowledge(api, 'AwsSolutions-APIG3', strangers);
    return api;
  }
}

const TLS = 'SecurityPolicy_TLS13_1_3_2025_09';

/**
 * Allows signed calls from any account, but only on the members' paths. The Lambda then checks the list of members,
 * which is too long for a policy (`decisions/0015-the-list-of-members.md`). The caller's account must allow the
 * call too, as must ours for the operator's own principals.
 */
const buildMemberAccessPolicy = (operatorAccount: string): PolicyDocument =>
  new PolicyDocument({
    statements: [
      new PolicyStatement({
        sid: 'MembersCall',
        effect: Effect.ALLOW,
        principals: [new AnyPrincipal()],
        actions: ['execute-api:Invoke'],
        resources: routes
          .filter(({ who }) => who === 'member')
          .map(({ method, path }) => `execute-api:/${STAGE}/${method}${path.replace('{id}', '*')}`),
        conditions: {
          // An unsigned call has no account. So a method stays closed even if it loses its authorization.
          StringLike: { 'aws:PrincipalAccount': '?'.repeat(12) },
          StringNotEquals: { 'aws:PrincipalAccount': operatorAccount },
        },
      }),
    ],
  });

/** Logs who called what, when, and the result, but no content. */
function buildLogOptions(scope: Construct): StageOptions {
  const logs = new LogGroup(scope, 'AccessLogs', { retention: RetentionDays.THREE_MONTHS });
  const logged = {
    requestId: '$context.requestId',
    at: '$context.requestTime',
    ip: '$context.identity.sourceIp',
    account: '$context.identity.accountId',
    caller: '$context.identity.userArn',
    tls: '$context.tlsVersion',
    method: '$context.httpMethod',
    path: '$context.path',
    status: '$context.status',
    milliseconds: '$context.responseLatency',
  };
  return {
    accessLogDestination: new LogGroupLogDestination(logs),
    accessLogFormat: AccessLogFormat.custom(JSON.stringify(logged)),
    loggingLevel: MethodLoggingLevel.ERROR,
    dataTraceEnabled: false,
  };
}
