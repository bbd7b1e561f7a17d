import { join } from 'node:path';
import { Annotations, Duration, RemovalPolicy, Stage } from 'aws-cdk-lib';
import {
  InstanceType,
  InterfaceVpcEndpointAwsService,
  type IVpc,
  Peer,
  Port,
  SecurityGroup,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2';
import { Rule, RuleTargetInput, Schedule } from 'aws-cdk-lib/aws-events';
import { LambdaFunction } from 'aws-cdk-lib/aws-events-targets';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { Code, type FunctionOptions, FunctionUrlAuthType, Function as Lambda } from 'aws-cdk-lib/aws-lambda';
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs';
import * as rds from 'aws-cdk-lib/aws-rds';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Trigger } from 'aws-cdk-lib/triggers';
import { Construct } from 'constructs';
import { buildSync } from 'esbuild';
import { RESOLVE_OPTIONS } from '../bundler.ts';
import { allowVpcAttachment } from '../network/private-network.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { allowLogging } from '../permissions/grants.ts';
import type { ComponentProps } from '../props.ts';
import { NODE_RUNTIME } from '../steps/runtime.ts';
import { INSTANCES_CONTEXT } from './names.ts';

const USER = 'toy';
/** RDS refuses a keyword of PostgreSQL, such as `validator`, as a database's name. */
const APP_DATABASE = 'toy_validator';
const PARTICIPANT_DATABASE = 'toy_participant';
const ISOLATED = { subnetType: SubnetType.PRIVATE_ISOLATED };
/** What `Vpc` takes by default. */
const CIDR_BLOCK = '10.0.0.0/16';

/** What a team has before it adds Ledgerhold: a validator's two databases, its API, and the nodes of a chain. */
export class ToyLedger extends Construct {
  readonly app: ComponentProps;
  readonly participant: ComponentProps;
  /** The password of the API's client. The toy's keys are derived from it. */
  readonly secret: ISecret;
  /** The public address of the function that plays all nodes. It ends in a slash. */
  readonly url: string;
  readonly vpc: IVpc;
  /** Reads and writes the databases. */
  readonly validator: Lambda;

  constructor(scope: Construct, id: string) {
    super(scope, id);
    for (const rule of ['VPC7', 'RDS3', 'RDS10', 'RDS11', 'RDS13', 'SMG4', 'L1'])
      acknowledge(this, `AwsSolutions-${rule}`, 'It is a toy, which should cost little and be easy to remove.');
    Annotations.of(this).acknowledgeWarning('ledgerhold:transaction-log', 'The trial leaves nothing behind.');
    this.secret = new Secret(this, 'Secret', { generateSecretString: { excludePunctuation: true } }) as ISecret;
    const instanceClass: string = this.node.tryGetContext(INSTANCES_CONTEXT.instanceClass) ?? 'db.t4g.micro';
    const storageType: rds.StorageType = this.node.tryGetContext(INSTANCES_CONTEXT.storageType) ?? rds.StorageType.GP3;
    const zones: string | undefined = this.node.tryGetContext(INSTANCES_CONTEXT.zones);
    const placement = zones === undefined ? { maxAzs: 2 } : { availabilityZones: zones.split(',') };
    const vpc = new Vpc(this, 'Vpc', {
      ...placement,
      subnetConfiguration: [{ name: 'databases', ...ISOLATED }],
    }) as IVpc;
    this.vpc = vpc;
    // The probe calls these two APIs. One Availability Zone halves their cost.
    const apis = new SecurityGroup(this, 'Endpoints', { vpc });
    const endpoint = { subnets: { subnets: vpc.isolatedSubnets.slice(0, 1) }, securityGroups: [apis], open: false };
    apis.addIngressRule(Peer.ipv4(CIDR_BLOCK), Port.HTTPS);
    vpc.addInterfaceEndpoint('Rds', { ...endpoint, service: InterfaceVpcEndpointAwsService.RDS });
    vpc.addInterfaceEndpoint('Secrets', { ...endpoint, service: InterfaceVpcEndpointAwsService.SECRETS_MANAGER });
    const group = new SecurityGroup(this, 'Databases', { vpc });
    group.addIngressRule(Peer.ipv4(CIDR_BLOCK), Port.POSTGRES);
    const key = new Key(this, 'Key', { enableKeyRotation: true });
    const login = new Secret(this, 'Login', {
      generateSecretString: {
        secretStringTemplate: JSON.stringify({ username: USER }),
        generateStringKey: 'password',
        excludePunctuation: true,
      },
    }) as ISecret;
    const password = login.secretValueFromJson('password');
    const createDatabase = (name: string, databaseName: string) =>
      new rds.DatabaseInstance(this, name, {
        engine: rds.DatabaseInstanceEngine.postgres({ version: rds.PostgresEngineVersion.VER_17 }),
        instanceType: new InstanceType(instanceClass.replace(/^db\./, '')),
        allocatedStorage: 20,
        storageType,
        storageEncryptionKey: key,
        databaseName,
        credentials: rds.Credentials.fromPassword(USER, password),
        backupRetention: Duration.days(1),
        // The trial leaves nothing behind.
        deleteAutomatedBackups: true,
        removalPolicy: RemovalPolicy.DESTROY,
        vpc,
        vpcSubnets: ISOLATED,
        securityGroups: [group],
      });
    const app = createDatabase('Validator', APP_DATABASE);
    const participant = createDatabase('Participant', PARTICIPANT_DATABASE);
    this.app = { database: app, positions: { secret: login, databaseName: APP_DATABASE } };
    this.participant = { database: participant, positions: { secret: login, databaseName: PARTICIPANT_DATABASE } };
    this.url = this.#createFunction('node').addFunctionUrl({ authType: FunctionUrlAuthType.NONE }).url;

    const locate = ({ dbInstanceEndpointAddress: host }: rds.IDatabaseInstance, database: string) =>
      `postgres://${USER}@${host}/${database}?sslmode=no-verify`;
    this.validator = this.#createFunction('validator', { vpc, vpcSubnets: ISOLATED, timeout: Duration.minutes(3) })
      .addEnvironment('PGPASSWORD', password.unsafeUnwrap())
      .addEnvironment('APP_URL', locate(app, APP_DATABASE))
      .addEnvironment('PARTICIPANT_URL', locate(participant, PARTICIPANT_DATABASE));
  }

  /** Fills the databases during the deployment. Then commits twice a day, or the probe would report a stalled node. */
  startValidator(): Construct {
    const fill = new Trigger(this, 'Fill', { handler: this.validator, executeOnHandlerChange: false });
    const event = RuleTargetInput.fromObject({ action: 'run', seconds: 1 });
    const targets = [new LambdaFunction(this.validator, { event })];
    new Rule(this, 'Commit', { schedule: Schedule.rate(Duration.hours(12)), targets }).node.addDependency(fill);
    return fill;
  }

  /** `name`: its file in `bin/toy-ledger`. */
  #createFunction(name: string, placement: Pick<FunctionOptions, 'vpc' | 'vpcSubnets' | 'timeout'> = {}): Lambda {
    const scope = new Construct(this, name);
    const outdir = join(Stage.of(this)?.outdir ?? 'cdk.out', 'toy-ledger', name);
    const entryPoints = { index: join(import.meta.dirname, `../../bin/toy-ledger/${name}.ts`) };
    buildSync({ ...RESOLVE_OPTIONS, entryPoints, outdir });
    const role = new Role(scope, 'Role', { assumedBy: new ServicePrincipal('lambda.amazonaws.com') });
    const logGroup = new LogGroup(scope, 'Logs', { retention: RetentionDays.ONE_WEEK });
    allowLogging(role, logGroup);
    if (placement.vpc !== undefined) allowVpcAttachment(role);
    return new Lambda(scope, 'Function', {
      role,
      logGroup,
      runtime: NODE_RUNTIME,
      code: Code.fromAsset(outdir),
      handler: 'index.handler',
      timeout: Duration.minutes(1),
      // CloudFormation puts the value in. It guards nothing but the toy.
      environment: { SECRET: this.secret.secretValue.unsafeUnwrap() },
      ...placement,
    });
  }
}
