import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { setAwsRetainedInYaml } from '#features/setup/deployed-config.ts';

const RETAINED = { bucket: 'acme-vault', keys: { vault: 'arn:aws:kms:a' }, secrets: ['arn:aws:secretsmanager:b'] };

describe('what `init --retained` writes', () => {
  test.each([
    ['a block', "network: acme\naws: # ours\n  account: '111111111111' # backups\n  region: eu-central-1\nnodes: []\n"],
    ['one line', "network: acme\naws: { account: '111111111111', region: eu-central-1 } # ours\nnodes: []\n"],
  ])(
    '`init --retained` lists what a deleted AWS stack left behind in the config, keeping YAML comments (%s)',
    (_, text) => {
      const written = setAwsRetainedInYaml(text, RETAINED);
      const before = parse(text);
      expect(parse(written)).toEqual({ ...before, aws: { ...before.aws, retained: RETAINED } });
      for (const comment of text.match(/#.*/g) ?? []) expect(written).toContain(comment);
      expect(setAwsRetainedInYaml(written, RETAINED)).toBe(written);
      const other = { ...RETAINED, secrets: [] };
      expect(parse(setAwsRetainedInYaml(written, other)).aws.retained).toEqual(other);
    },
  );

  test('`init --retained` refuses a config that has no `aws` section', () => {
    expect(() => setAwsRetainedInYaml('network: acme\n', RETAINED)).toThrow(
      expect.objectContaining({ name: 'NotWritable' }),
    );
  });
});
