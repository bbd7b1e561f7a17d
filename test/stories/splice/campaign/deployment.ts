import { NodeName } from '#core/names.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { startForwarder } from '../../campaign/rds/forwarder.ts';
import { queryInstance } from '../../campaign/rds/instances.ts';
import { type Database, VALIDATOR_URL } from './config.ts';

export const NODE = NodeName.parse('validator-1');

/** A Lambda may call a private address, such as loopback, only for a node with a VPC. The emulator ignores its ids. */
const EMULATED_VPC = { id: 'vpc-00000000', subnets: ['subnet-00000000'], securityGroups: ['sg-00000000'] };

/** The emulator runs no container, so nothing pulls the image. */
const SERVICES = `const cluster = new Cluster(stack, 'Cluster', { vpc });
function createService(serviceName: string) {
  const taskDefinition = new FargateTaskDefinition(stack, serviceName + 'Task');
  taskDefinition.addContainer('node', { image: ContainerImage.fromRegistry(serviceName) });
  return new FargateService(stack, serviceName + 'Service', { cluster, serviceName, taskDefinition, minHealthyPercent: 0 });
}
const ecs = { services: [createService('participant')], apps: [createService('app')] };
`;

/** Edits the example app into one with the recovery workflow, for a node whose app at `url` gives its identities. */
export function useSpliceNode(example: ExampleApp, protocol: string, url: string, tokenUrl: string): void {
  const login = `url: '${url}', tokenUrl: '${tokenUrl}', clientId: 'backup'`;
  const secret = "new Secret(stack, 'Client', { generateSecretString: { excludePunctuation: true } })";
  example.requestProtection();
  example.edit('import { Topic }', "import { Secret } from 'aws-cdk-lib/aws-secretsmanager';\n$&");
  example.edit("network: 'acme',", '$& recoveryWorkflow: true,');
  example.edit("name: 'canton-1',", `name: '${NODE}', settings: { vpc: ${JSON.stringify(EMULATED_VPC)} },`);
  example.edit("protocol: 'canton',", `protocol: '${protocol}', identities: { ${login}, clientSecret: ${secret} },`);
}

/** Deploys the stack of a Splice validator in ECS. */
export async function deployValidatorStack(example: ExampleApp, tokenUrl: string): Promise<void> {
  useSpliceNode(example, 'splice', VALIDATOR_URL, tokenUrl);
  const ecsNames = 'Cluster, ContainerImage, FargateService, FargateTaskDefinition';
  example.edit('import { Topic }', `import { ${ecsNames} } from 'aws-cdk-lib/aws-ecs';\n$&`);
  example.edit('const backup =', `${SERVICES}$&`);
  example.edit('probe: { vpc },', '$& deployment: { ecs },');
  example.edit('{ participant, app }', "{ participant, 'validator-app': app }");
  await example.deploy();
}

/** Creates an empty database on a component's instance, and a port through which a node reaches it. */
export async function createDatabase(
  example: ExampleApp,
  component: Component,
  stack: AsyncDisposableStack,
  name: string = component,
): Promise<Database> {
  await queryInstance(example, component, `CREATE DATABASE ${name}`, 'postgres');

  const { host, user, password } = await example.readLogin(component);
  const { port } = stack.use(await startForwarder(example.ministack, host));
  return { port, name, user, password };
}
