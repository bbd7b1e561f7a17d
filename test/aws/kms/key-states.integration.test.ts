import { DescribeKeyCommand, type KeyState, KMSClient } from '@aws-sdk/client-kms';
import { describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { createKeyInspector, findKeyUnusableReason } from '#aws/kms/key-states.ts';

const ARN = 'arn:aws:kms:eu-central-1:111111111111:key/1';

/** "While the key state is Updating, you can use the keys in cryptographic operations" (KMS, UpdatePrimaryRegion). */
test.each<[KeyState, string | undefined]>([
  ['Enabled', undefined],
  ['Updating', undefined],
  ['Disabled', 'Disabled'],
  ['Unavailable', 'Unavailable'],
])('a KMS key in state %s is reported as unusable for the reason: %s', async (KeyState, fault) => {
  const kms = mockClient(KMSClient);
  kms.on(DescribeKeyCommand, { KeyId: ARN }).resolves({ KeyMetadata: { KeyId: '1', KeyState } });
  expect(await findKeyUnusableReason(new KMSClient({ region: 'eu-central-1' }), ARN)).toBe(fault);
  kms.restore();
});

describe('a key that only old backups use', () => {
  const refused = (name: string) => Object.assign(new Error('refused'), { name });

  test('a KMS key’s state is looked up in the Region given in its ARN', async () => {
    const kms = mockClient(KMSClient);
    kms.on(DescribeKeyCommand).resolves({ KeyMetadata: { KeyId: '1', KeyState: 'Disabled' } });
    const look = createKeyInspector({ region: 'us-east-1' });
    expect([await look(ARN), await look('mrk-1')]).toEqual([{ fault: 'Disabled' }, { fault: 'Disabled' }]);
    const regions = kms.calls().map(({ thisValue }) => (thisValue as KMSClient).config.region());
    expect(await Promise.all(regions)).toEqual(['eu-central-1', 'us-east-1']);
    kms.restore();
  });

  test.each([
    [ARN, 'NotFoundException', { fault: 'NotFoundException' }],
    [ARN, 'AccessDeniedException', { unseen: 'AccessDeniedException' }],
    [ARN, 'ThrottlingException', { unseen: `KMS did not answer for the key ${ARN}: ThrottlingException` }],
    ['1f2e3d4c-0000-0000-0000-000000000000', 'NotFoundException', { unseen: 'NotFoundException' }],
    ['projects/p/locations/l/keyRings/r/cryptoKeys/k', 'never asked', { unseen: 'it is not in AWS KMS' }],
  ])(
    'checking the KMS key %s (KMS answer: %s) reports it as missing only if that is certain',
    async (key, error, sight) => {
      const kms = mockClient(KMSClient);
      kms.on(DescribeKeyCommand).rejects(refused(error));
      expect(await createKeyInspector({ region: 'us-east-1' })(key)).toEqual(sight);
      kms.restore();
    },
  );
});
