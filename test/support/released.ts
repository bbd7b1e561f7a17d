import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const RELEASED = join(import.meta.dirname, '../fixtures/released');
export const RELEASES = [
  'first',
  'second',
  'third',
  'fourth',
  'fifth',
  'sixth',
  'seventh',
  'eighth',
  'ninth',
  'tenth',
  'eleventh',
  'twelfth',
  'thirteenth',
  'fourteenth',
  'fifteenth',
];

/** Only this release's interface, saved plans and open recoveries are promised to work. */
export const LAST_RELEASE = { name: 'fifteenth', commit: '53de74694' } as const;

/** The clock for commands on what the releases stored: just after the last of it. Move it when you record a release. */
export const getTimeAfterReleases = (): Date => new Date('2027-01-08T19:40:00Z');

export function unpackRelease(release: string, folder: string, archive = 'vault'): void {
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xzf', join(RELEASED, release, `${archive}.tar.gz`), '-C', folder]);
}

export const readReleasedLines = (file: string): string[] =>
  readFileSync(join(RELEASED, LAST_RELEASE.name, file), 'utf8')
    .trim()
    .split('\n');

export const getReleasedExample = (file: string): string => join(RELEASED, LAST_RELEASE.name, 'examples', file);

/** The excerpt in the last release's README, in a stack `Ledger` that has what the excerpt refers to. */
export function readReleasedReadmeApp(): string {
  const [imports, excerpt] = readFileSync(getReleasedExample('readme.ts.txt'), 'utf8').split('\n\n');
  return `${imports}
import { App, aws_ec2, aws_iam, aws_rds, aws_sns, Stack } from 'aws-cdk-lib';

function defineStack() {
const vpcSubnets = { subnetType: aws_ec2.SubnetType.PRIVATE_ISOLATED };
const vpc = new aws_ec2.Vpc(this, 'Vpc', { subnetConfiguration: [{ name: 'databases', ...vpcSubnets }] });
for (const name of ['rds', 'secretsmanager'])
  vpc.addInterfaceEndpoint(name, { service: new aws_ec2.InterfaceVpcEndpointAwsService(name) });
const engine = aws_rds.DatabaseInstanceEngine.POSTGRES;
const database = new aws_rds.DatabaseInstance(this, 'Participant', { engine, vpc, vpcSubnets, deleteAutomatedBackups: false });
const alarmTopic = new aws_sns.Topic(this, 'Alarms');
const onCallRole = new aws_iam.Role(this, 'OnCall', { assumedBy: new aws_iam.AccountRootPrincipal() });
${excerpt}}
defineStack.call(new Stack(new App(), 'Ledger'));
`;
}

/** The lines of the last release's `interface.txt` that start with these words. */
export const readReleasedItems = (words: string): string[] =>
  readReleasedLines('interface.txt').filter((line) => line.startsWith(`${words} `));
