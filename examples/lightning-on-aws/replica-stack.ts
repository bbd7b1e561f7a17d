import { readFileSync } from 'node:fs';
import { CfnOutput, Duration, RemovalPolicy, Stack, type StackProps } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import { ManagedPolicy, Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { BlockPublicAccess, Bucket, BucketEncryption } from 'aws-cdk-lib/aws-s3';
import { Asset } from 'aws-cdk-lib/aws-s3-assets';
import { CfnAssociation } from 'aws-cdk-lib/aws-ssm';
import type { Construct } from 'constructs';

export interface ReplicaStackProps extends StackProps {
  /** The file that `npm pack` has written in a checkout of Ledgerhold. */
  readonly package: string;
  /** The node’s name and pin, as `ledgerhold lightning setup` prints them. */
  readonly node: { readonly name: string; readonly pin: string };
  /** The only addresses that may connect, such as 203.0.113.7/32. */
  readonly from: string;
  /** Who can read the vault: an age recipient whose identity is not on AWS. */
  readonly recipient: string;
}

const PORT = 9740;

/** A replica for a Core Lightning node on a small instance, with a vault beside it on S3. */
export class ReplicaStack extends Stack {
  constructor(scope: Construct, id: string, props: ReplicaStackProps) {
    super(scope, id, props);
    const vault = new Bucket(this, 'Vault', {
      blockPublicAccess: BlockPublicAccess.BLOCK_ALL,
      encryption: BucketEncryption.S3_MANAGED,
      enforceSSL: true,
      versioned: true,
      removalPolicy: RemovalPolicy.RETAIN,
    });
    const program = new Asset(this, 'Program', { path: props.package });

    // One subnet with a public address: a NAT gateway would cost more than all the rest.
    const vpc = new ec2.Vpc(this, 'Network', {
      maxAzs: 1,
      natGateways: 0,
      subnetConfiguration: [{ name: 'Public', subnetType: ec2.SubnetType.PUBLIC }],
    }) as ec2.IVpc;
    const door = new ec2.SecurityGroup(this, 'Door', { vpc, description: 'Only the node, and only to the replica' });
    door.addIngressRule(ec2.Peer.ipv4(props.from), ec2.Port.tcp(PORT), 'The plugin in lightningd');

    const role = new Role(this, 'Role', {
      assumedBy: new ServicePrincipal('ec2.amazonaws.com'),
      // A shell without a port: `aws ssm start-session --target INSTANCE`.
      managedPolicies: [ManagedPolicy.fromAwsManagedPolicyName('AmazonSSMManagedInstanceCore')],
    });
    // It can neither remove nor replace what it has written: versions are kept.
    vault.grantRead(role);
    vault.grantPut(role);
    program.grantRead(role);

    const instance = new ec2.Instance(this, 'Replica', {
      vpc,
      role,
      securityGroup: door,
      instanceType: ec2.InstanceType.of(ec2.InstanceClass.T4G, ec2.InstanceSize.SMALL),
      // Kept in cdk.context.json: a newer image would replace the instance, and with it the disk.
      machineImage: ec2.MachineImage.latestAmazonLinux2023({
        cpuType: ec2.AmazonLinuxCpuType.ARM_64,
        cachedInContext: true,
      }),
      blockDevices: [
        {
          deviceName: '/dev/xvda',
          volume: ec2.BlockDeviceVolume.ebs(30, { encrypted: true, deleteOnTermination: false }),
        },
      ],
      requireImdsv2: true,
      // Without the signal of a complete installation, the deployment fails.
      resourceSignalTimeout: Duration.minutes(20),
      disableApiTermination: true,
    });
    const address = new ec2.CfnEIP(this, 'Address', { instanceId: instance.instanceId });

    const { name, pin } = props.node;
    const install = [
      'set -eu',
      `aws s3 cp ${program.s3ObjectUrl} /opt/ledgerhold.tgz --region ${this.region}`,
      'dnf install -y nodejs26 nodejs26-npm',
      'npm install --global --prefix /usr/local /opt/ledgerhold.tgz',
      'id ledgerhold-replica || useradd --system --home-dir /var/lib/ledgerhold-replica ledgerhold-replica',
      ...unit('ledgerhold-replica', { 'shop=PIN': `${name}=${pin}` }),
      ...unit('ledgerhold-ship', {
        '--node shop': `--node ${name}`,
        VAULT: `s3://${vault.bucketName}/lightning?region=${this.region}`,
        RECIPIENT: props.recipient,
      }),
      'systemctl daemon-reload',
      // One after the other, because shipping needs the folder and the key that the replica makes.
      'for unit in ledgerhold-replica ledgerhold-ship; do',
      '  systemctl enable "$unit"',
      '  systemctl restart "$unit"',
      // systemd reports success as soon as it has started a process, even one that exits at once.
      '  sleep 15',
      '  systemctl is-active "$unit"',
      '  test "$(systemctl show --property NRestarts --value "$unit")" = 0',
      'done',
    ];
    instance.node.addDependency(vpc.internetConnectivityEstablished);
    instance.userData.addSignalOnExitCommand(instance);
    instance.userData.addCommands('dnf install -y aws-cfn-bootstrap', ...install);
    // User data runs only at the first boot. This runs whenever the package, the pin or the recipient changes.
    new CfnAssociation(this, 'Install', {
      name: 'AWS-RunShellScript',
      targets: [{ key: 'InstanceIds', values: [instance.instanceId] }],
      parameters: { commands: install },
      waitForSuccessTimeoutSeconds: 1200,
    }).node.addDependency(address);

    new CfnOutput(this, 'Host', { value: address.attrPublicIp, description: `The replica listens at port ${PORT}` });
    new CfnOutput(this, 'Instance', {
      value: instance.instanceId,
      description: '`journalctl -u ledgerhold-replica` in a session there shows the pin',
    });
    new CfnOutput(this, 'VaultName', { value: vault.bucketName });
  }
}

/** Commands that write a unit of `examples/lightning`, with these words replaced. */
function unit(name: string, words: Readonly<Record<string, string>>): string[] {
  const text = readFileSync(new URL(`../lightning/${name}.service`, import.meta.url), 'utf8');
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const own = lines.map((line) =>
    line.startsWith('ExecStart=')
      ? Object.entries(words).reduce((left, [from, to]) => left.replace(from, to), line)
      : line,
  );
  return [`cat > /etc/systemd/system/${name}.service <<'END'`, ...own, 'END'];
}
