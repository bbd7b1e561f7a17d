// A cloud team's CDK app, as docs/aws/set-up.md and the ledgers' pages write it. The addresses come from the context.
import { App, Stack } from 'aws-cdk-lib';
import { InterfaceVpcEndpointAwsService, type IVpc, SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, type IRole, Role } from 'aws-cdk-lib/aws-iam';
import { DatabaseInstance, DatabaseInstanceEngine, PostgresEngineVersion } from 'aws-cdk-lib/aws-rds';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Ledgerhold } from 'ledgerhold/cdk';

const app = new App();
const given = JSON.parse(app.node.getContext('estate'));
const stack = new Stack(app, 'Ledger', { terminationProtection: true });

// The emulator has no NAT gateways.
const subnetType = SubnetType.PRIVATE_ISOLATED;
const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'nodes', subnetType }] }) as IVpc;
for (const name of ['s3', 'kms', 'states', 'ec2', 'lambda', 'rds', 'secretsmanager'])
  vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });

const engine = DatabaseInstanceEngine.postgres({ version: PostgresEngineVersion.VER_17 });
const createDatabase = (id: string) =>
  new DatabaseInstance(stack, id, {
    engine,
    vpc,
    vpcSubnets: { subnetType },
    storageEncrypted: true,
    deleteAutomatedBackups: false,
  });
const importSecret = (name: string) => Secret.fromSecretCompleteArn(stack, name, given.secrets[name]);
// A real machine's role trusts EC2.
const createRole = (id: string) => new Role(stack, id, { assumedBy: new AccountRootPrincipal() }) as IRole;

const backup = new Ledgerhold(stack, 'Backup', {
  network: 'acme',
  notify: { emails: ['ops@example.com'] },
  recipients: [given.recipient],
  members: [{ id: 'bank-c', account: given.memberAccount }],
  nodes: [
    {
      name: 'validator-1',
      protocol: 'splice',
      vpc,
      components: { 'validator-app': createDatabase('App'), participant: createDatabase('Participant') },
      identities: { ...given.identities, clientSecret: importSecret('client') },
    },
    {
      name: 'chain',
      protocol: 'ethereum',
      client: 'quorum',
      vpc,
      genesis: given.genesis,
      monitor: given.validators['bank-a'],
      validators: given.validators,
      keySecrets: [importSecret('bank-a')],
    },
    {
      name: 'master',
      protocol: 'multichain',
      vpc,
      blockchain: given.blockchain,
      rpc: given.rpc,
      rpcPassword: importSecret('rpc'),
      // The peer and the replica are on the node's own machine, which is the test's.
      acceptLoss: ['chain', 'off-chain-items'],
    },
    {
      name: 'shop',
      protocol: 'lightning',
      folder: given.folder,
      machine: createRole('Machine'),
      acceptLoss: ['channels'],
    },
  ],
});
backup.grantRestore(createRole('OnCall'));
