import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CloudFormationClient, paginateListStackResources } from '@aws-sdk/client-cloudformation';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { runProgram } from '#io/process/program.ts';
import { PROGRAM } from '#scripts/demo-aws/prerequisites.ts';
import { ROOT } from '#scripts/emulator/emulator.ts';
import { connectInsideVpc } from '#scripts/emulator/rds.ts';
import { bootstrapAccount, createCdkApp, type DeployedApp } from './deployed-app.ts';
import { type Ministack } from './ministack.ts';
import { type Component, createToyCanton, type ToyCanton } from './toy-canton.ts';

const EXAMPLE_FILE = join(ROOT, 'examples/cdk-app/app.ts');
const STACK = 'Ledger';

/** The example app on an emulator with PostgreSQL, and a toy node in its databases. */
export class ExampleApp {
  /** With the credentials of the account's root. */
  ministack!: Ministack;
  app!: DeployedApp;
  /** With the credentials of the role that has `grantRestore`. */
  onCall!: Ministack;
  node!: ToyCanton;
  /** The app's code. A test may edit it, as a user would, before it calls `deploy`. */
  source = '';
  readonly #emulator: Ministack;

  private constructor(emulator: Ministack) {
    this.#emulator = emulator;
  }

  /**
   * Deploys the example with `requestProtection`, and starts the node.
   * @param props Further props of the construct, as code.
   * @param nodeProps The same for its node.
   */
  static async deploy(ministack: Ministack, props = '', nodeProps = ''): Promise<ExampleApp> {
    const example = await ExampleApp.prepare(ministack);
    example.requestProtection();
    if (props !== '') example.edit("network: 'acme',", `$& ${props},`);
    if (nodeProps !== '') example.edit("name: 'canton-1',", `$& ${nodeProps},`);
    await example.deploy();
    await example.startNode();
    return example;
  }

  /** Creates the toy node in the deployed databases. */
  async startNode(): Promise<void> {
    this.node = await createToyCanton((component, database) => this.connect(component, database));
    await this.node.start();
  }

  /** The unedited example in a prepared account. Nothing is deployed, and it has no toy node. */
  static async prepare(ministack: Ministack): Promise<ExampleApp> {
    const example = new ExampleApp(ministack);
    example.source = await readFile(EXAMPLE_FILE, 'utf8');
    await example.bootstrap(ministack);
    return example;
  }

  /** Prepares an account. All later calls go to it. */
  async bootstrap(ministack: Ministack): Promise<void> {
    this.ministack = ministack;
    this.app = await createCdkApp(ministack, '');
    await rm(join(ministack.home, 'ledgerhold.yaml'));
    await bootstrapAccount(ministack);
  }

  edit(from: string, to: string): void {
    if (!this.source.includes(from)) throw new Error(`the example lacks ${from}`);
    this.source = this.source.replace(from, to);
  }

  /** Asks for the probe and the restore tests instead of leaving them to the defaults, and names each database. */
  requestProtection(): void {
    this.edit("createDatabase('Participant')", "{ database: $&, positions: { databaseName: 'participant' } }");
    this.edit("createDatabase('App')", "{ database: $&, positions: { databaseName: 'app' } }");
    this.edit("protocol: 'canton',", 'probe: { vpc }, $&');
    this.edit("network: 'acme',", 'testRestoreEvery: Duration.days(30), $&');
  }

  /** The app comes from stdin, so that it finds this checkout's packages. */
  async runCdk(...args: readonly string[]): Promise<string> {
    const file = join(this.ministack.home, 'app.ts');
    await writeFile(file, this.source);
    return this.app.cdk(...args, '--app', `node --input-type=module-typescript < ${file}`);
  }

  /** Deploys the stacks of `source`, and assumes the on-call role, which is new if the stack is. */
  async deploy(stacks = '--all'): Promise<void> {
    await this.runCdk('deploy', stacks, '--require-approval', 'never');
    await this.signIn();
  }

  /** The credentials of the on-call role expire after an hour. */
  async signIn(): Promise<void> {
    this.onCall = await this.assumeRole(/^OnCall/);
  }

  /** The emulator with the credentials of one of the stack's roles. */
  async assumeRole(logicalId: RegExp): Promise<Ministack> {
    const { ministack } = this;
    const { connection, env } = ministack;
    const name = await this.findResource('IAM::Role', logicalId);
    // The emulator takes the root's access key for the account.
    const role = {
      RoleArn: `arn:aws:iam::${connection.credentials.accessKeyId}:role/${name}`,
      RoleSessionName: 'test',
    };
    const { Credentials } = await new STSClient(connection).send(new AssumeRoleCommand(role));
    const { AccessKeyId = '', SecretAccessKey = '', SessionToken = '' } = Credentials ?? {};
    const credentials = { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey, sessionToken: SessionToken };
    return {
      ...ministack,
      connection: { ...connection, credentials },
      env: {
        ...env,
        AWS_ACCESS_KEY_ID: AccessKeyId,
        AWS_SECRET_ACCESS_KEY: SecretAccessKey,
        AWS_SESSION_TOKEN: SessionToken,
      },
    };
  }

  /**
   * Runs `ledgerhold --stack Ledger … --json` with the on-call role, outside the VPC. Each call has an empty folder, as
   * on another machine. Resolves to its JSON.
   */
  readonly runOnCall = async (...args: readonly string[]) => {
    const home = await mkdtemp(join(this.onCall.home, 'laptop-'));
    const environment = { ...this.onCall.env, HOME: home, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] };
    const argv = [process.execPath, PROGRAM, '--stack', STACK, ...args, '--json'];
    const { stdout } = await runProgram({ argv, cwd: home, environment }, { timeoutSeconds: 1800 });
    return JSON.parse(stdout.toString());
  };

  /**
   * Recovers the node as the on-call role, and starts it at its step. The one confirmation is that the node has got no
   * package or key since the backup.
   */
  async recover(...args: readonly string[]) {
    const run = (...more: readonly string[]) => this.runOnCall('restore', 'run', '--fenced', '--stay', '1s', ...more);
    const waiting = await run(...args, '--done', 'additions-canton-1');
    if (waiting.step?.id !== 'start-canton-1')
      throw new Error(`the recovery has stopped: ${JSON.stringify(waiting.step ?? waiting)}`);
    const offset = await this.node.readOffset();
    await this.node.start();
    return { offset, waiting, result: await run() };
  }

  /** Connects as the node does: inside the VPC, with the endpoint and the password in the stack's secret. */
  async connect(component: Component, database: string = component) {
    return connectInsideVpc(this.#emulator, { ...(await this.readLogin(component)), database });
  }

  async readLogin(component: Component): Promise<Record<'host' | 'user' | 'password', string>> {
    const SecretId = await this.findResource('SecretsManager::Secret', new RegExp(component, 'i'));
    const secrets = new SecretsManagerClient(this.ministack.connection);
    const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }));
    const { host, username: user, password } = JSON.parse(SecretString);
    return { host, user, password };
  }

  /** The physical id of a resource of the stack. `type` is without `AWS::`. */
  async findResource(type: string, logicalId: RegExp): Promise<string> {
    const client = new CloudFormationClient(this.ministack.connection);
    const pages = await Array.fromAsync(paginateListStackResources({ client }, { StackName: STACK }));
    const found = pages
      .flatMap((page) => page.StackResourceSummaries ?? [])
      .find((each) => each.ResourceType === `AWS::${type}` && logicalId.test(each.LogicalResourceId ?? ''));
    if (found?.PhysicalResourceId === undefined) throw new Error(`the stack has no ${type} like ${logicalId}`);
    return found.PhysicalResourceId;
  }
}
