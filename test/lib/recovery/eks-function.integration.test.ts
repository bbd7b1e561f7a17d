import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AuthenticationMode, CfnCluster, Cluster, KubernetesVersion } from 'aws-cdk-lib/aws-eks';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { LayerVersion } from 'aws-cdk-lib/aws-lambda';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { type EksDeploymentProps, Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-eks-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const WORKLOADS = { namespace: 'validator', deployments: ['participant'], apps: ['validator-app'] };

type DefineEks = (stack: Stack, vpc: IVpc) => Partial<EksDeploymentProps> | undefined;

function createStack(defineEks: DefineEks): Stack {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Ledger', { env });
  const types = [SubnetType.PUBLIC, SubnetType.PRIVATE_WITH_EGRESS, SubnetType.PRIVATE_ISOLATED];
  const vpc = new Vpc(stack, 'Vpc', {
    subnetConfiguration: types.map((subnetType) => ({ name: subnetType, subnetType })),
  }) as IVpc;
  const settings = { engine: DatabaseInstanceEngine.POSTGRES, vpc, deleteAutomatedBackups: false };
  const participant = { database: new DatabaseInstance(stack, 'Db', settings), positions: { databaseName: 'node' } };
  const eks = defineEks(stack, vpc);
  const node = { name: 'bank', protocol: 'canton', components: { participant }, probe: { vpc } } as const;

  const backup = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    recoveryWorkflow: true,
    nodes: [eks === undefined ? node : { ...node, deployment: { eks: { cluster: 'ledger', ...WORKLOADS, ...eks } } }],
  });
  backup.grantRestore(new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() }));
  backup.grantBackup(new Role(stack, 'Pipeline', { assumedBy: new AccountRootPrincipal() }));
  backup.grantRead(new Role(stack, 'Reader', { assumedBy: new AccountRootPrincipal() }));
  return stack;
}

const synthesize = (defineEks: DefineEks): Template => Template.fromStack(createStack(defineEks));

const findFunction = (template: Template, FunctionName: string) =>
  Object.values(template.findResources('AWS::Lambda::Function', { Properties: { FunctionName } }))[0]?.['Properties'];

const listPoliciesWith = (template: Template, text: string): string[] =>
  ['AWS::IAM::Policy', 'AWS::IAM::ManagedPolicy']
    .flatMap((type) => Object.entries(template.findResources(type)))
    .filter(([, policy]) => JSON.stringify(policy).includes(text))
    .map(([id]) => id);

test('a node on EKS gets a function beside its probe, an access entry, and a way to the private endpoint', () => {
  const template = synthesize((stack) => ({
    cluster: Cluster.fromClusterAttributes(stack, 'Eks', {
      clusterName: 'ledger',
      clusterSecurityGroupId: 'sg-0123abcd',
    }),
  }));

  const own = findFunction(template, 'ledgerhold-acme_Eks_bank');
  expect(own.VpcConfig).toEqual(findFunction(template, 'ledgerhold-acme_Probe_bank').VpcConfig);
  expect(JSON.parse(own.Environment.Variables.EKS_SCOPE).deployments).toEqual(['participant', 'validator-app']);
  template.hasResourceProperties('AWS::EKS::AccessEntry', {
    ClusterName: 'ledger',
    PrincipalArn: own.Role,
    KubernetesGroups: ['ledgerhold-recovery:acme:bank'],
    AccessPolicies: Match.absent(),
  });
  template.hasResourceProperties('AWS::EC2::SecurityGroupIngress', {
    GroupId: 'sg-0123abcd',
    FromPort: 443,
    SourceSecurityGroupId: own.VpcConfig.SecurityGroupIds[0],
  });

  expect(listPoliciesWith(template, 'eks:')).toEqual([expect.stringContaining('Eksbank')]);
  expect(listPoliciesWith(template, '_Eks_*').toSorted()).toEqual([
    expect.stringContaining('RecoveryLoop'),
    expect.stringContaining('OnCall'),
  ]);
});

test('the cluster may be one that the app creates', () => {
  const template = synthesize((stack) => ({
    cluster: new CfnCluster(stack, 'Eks', { roleArn: 'role', resourcesVpcConfig: { subnetIds: [] } }),
  }));

  template.hasResourceProperties('AWS::EKS::AccessEntry', { ClusterName: { Ref: 'Eks' } });
});

test('a stack without `eks` gains nothing', () => {
  expect(JSON.stringify(synthesize(() => undefined).toJSON())).not.toMatch(/EKS|_Eks_|eks:/);
});

test('synthesis refuses subnets that cannot reach EKS', () => {
  const stack = createStack((_, vpc) => ({ subnets: vpc.isolatedSubnets }));

  Annotations.fromStack(stack).hasError('*', Match.stringLikeRegexp('isolated subnets.*eks'));
});

test.each<[RegExp, () => object]>([
  [/not an ARN/, () => ({ cluster: 'arn:aws:eks:eu-central-1:111111111111:cluster/ledger' })],
  [/has no cluster/, () => ({ cluster: undefined })],
  [/only the name/, () => ({ deployments: ['deployment/participant'] })],
  [/not a list of constructs/, () => ({ securityGroups: ['sg-0123abcd'] })],
  [/did you mean apps/, () => ({ app: ['validator-app'] })],
])('synthesis refuses with %s', (message, define) => {
  expect(() => synthesize(define)).toThrow(message);
});

test.each([
  ['Cluster', undefined, 1],
  ['Cluster', AuthenticationMode.API, 0],
  ['CfnCluster', undefined, 1],
  ['CfnCluster', AuthenticationMode.API_AND_CONFIG_MAP, 0],
  ['imported cluster', undefined, 0],
] as const)('a %s with the authentication mode %s gets %i refusals', (kind, authenticationMode, count) => {
  const mode = authenticationMode && { authenticationMode };
  const stack = createStack((scope, vpc) => {
    if (kind === 'imported cluster')
      return { cluster: Cluster.fromClusterAttributes(scope, 'Eks', { clusterName: 'a' }) };
    if (kind === 'CfnCluster') {
      const props = { roleArn: 'arn:aws:iam::111111111111:role/eks', resourcesVpcConfig: { subnetIds: [] } };
      return { cluster: new CfnCluster(scope, 'Eks', { ...props, ...(mode && { accessConfig: mode }) }) };
    }
    const kubectlLayer = LayerVersion.fromLayerVersionArn(
      scope,
      'Kubectl',
      'arn:aws:lambda:eu-central-1:111111111111:layer:kubectl:1',
    );
    const version = KubernetesVersion.of('1.34');
    return { cluster: new Cluster(scope, 'Eks', { vpc, version, kubectlLayer, defaultCapacity: 0, ...mode }) };
  });

  const refusals = Annotations.fromStack(stack).findError('*', Match.stringLikeRegexp('API_AND_CONFIG_MAP'));
  expect(refusals).toHaveLength(count);
});

test('`grantRead` may ask the probes, as `status` does, but not call the function that stops a node', () => {
  const template = synthesize(() => ({}));
  const isOfReader = (id: string) => id.startsWith('Reader');

  expect(listPoliciesWith(template, 'ledgerhold-acme_Probe_').some(isOfReader)).toBe(true);
  expect(listPoliciesWith(template, 'ledgerhold-acme_Eks_').some(isOfReader)).toBe(false);
});
