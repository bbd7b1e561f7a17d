import { formatSuggestion } from '../../src/core/text/nearest.ts';
import type { LedgerholdProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { isChain, isPlainObject } from './document.ts';

const RESOURCES = { alarmTopic: 0, pagerTopic: 0, bucket: 0, encryptionKey: 0, signingKey: 0 };
const TEST_OPTIONS = { testRestoreOldestEvery: 0, testRestoreInFargate: 0, testRestoreVpc: 0, testRestoreSubnets: 0 };
const TESTS = { testRestoreEvery: 0, testRestoreStack: 0, ...TEST_OPTIONS };
const BACKUPS = { recipients: 0, retention: 0, ...TESTS, secondVault: 0, members: 0, timeZone: 0 };
const RECOVERY = { earlierKeys: 0, retained: 0, adoptedVault: 0, otherRegion: 0, recoveryWorkflow: 0 };
const VPC = { vpc: 0, vpcSubnets: 0, securityGroups: 0 };
const PLACEMENT = { ...VPC, connectsTo: 0, stack: 0 };
const COMMON = { ...PLACEMENT, name: 0, protocol: 0, enabled: 0, at: 0, deployment: 0, settings: 0 };

/** In JavaScript, or after a spread, no compiler finds a misspelt prop. Throws `PropsInvalid`. */
export function assertKnownProps(props: LedgerholdProps): void {
  assertKeys('', props, {
    ...RESOURCES,
    ...BACKUPS,
    ...RECOVERY,
    ...VPC,
    network: 0,
    nodes: 0,
    notify: 0,
    rolePath: 0,
    snapshotQuota: 0,
    serverSideEncryption: 0,
    settings: 0,
  });
  if (props.secondVault)
    assertKeys('secondVault.', props.secondVault, {
      bucket: 0,
      account: 0,
      region: 0,
      retention: 0,
      coldStorage: 0,
      snapshotQuota: 0,
      intermediateCopies: 0,
      testRestore: 0,
      vpc: 0,
      serverSideEncryption: 0,
    });
  for (const name of Object.keys(TEST_OPTIONS) as (keyof typeof TEST_OPTIONS)[])
    if (props[name] !== undefined && props.testRestoreEvery === undefined)
      throw new PropsInvalid(`\`${name}\` has no schedule`, 'Give `testRestoreEvery` too.');
  for (const [index, node] of props.nodes.entries()) {
    const at = `nodes[${index}].`;
    if (isChain(node))
      assertKeys(at, node, {
        ...COMMON,
        client: 0,
        monitor: 0,
        validators: 0,
        genesis: 0,
        clientImage: 0,
        storeState: 0,
        timesADay: 0,
      });
    else {
      assertKeys(at, node, {
        ...COMMON,
        components: 0,
        identities: 0,
        every: 0,
        pruningWindow: 0,
        retention: 0,
        probe: 0,
        archive: 0,
        dumpJobs: 0,
      });
      if (node.archive)
        assertKeys(`${at}archive.`, node.archive, {
          every: 0,
          at: 0,
          retention: 0,
          vpc: 0,
          vpcSubnets: 0,
          securityGroups: 0,
        });
      assertKeys(`${at}probe.`, node.probe ?? {}, { vpc: 0, vpcSubnets: 0, securityGroups: 0 });
    }
  }
}

/** `known` is a record, so that the compiler finds a prop that it lacks. */
function assertKeys<T extends object>(at: string, given: T, known: Record<keyof NoInfer<T>, number>): void {
  for (const [name, value] of Object.entries(given).filter(([, each]) => each !== undefined)) {
    if (!Object.hasOwn(known, name))
      throw new PropsInvalid(`\`${at}${name}\` is not a prop`, formatSuggestion(name, Object.keys(known)));
    if (
      value === null ||
      (['settings', 'secondVault', 'retained', 'components', 'probe', 'archive'].includes(name) &&
        !isPlainObject(value))
    )
      throw new PropsInvalid(`\`${at}${name}\` has the wrong type`, 'Give what its type says, or leave it out.');
  }
}
