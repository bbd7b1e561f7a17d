/** Regions whose names begin like this are in another partition than `aws`. The AWS SDK has the same list. */
const PARTITION_PREFIXES: readonly (readonly [beginning: string, partition: string])[] = [
  ['cn-', 'aws-cn'],
  ['us-gov-', 'aws-us-gov'],
  ['eusc-', 'aws-eusc'],
  ['us-iso-', 'aws-iso'],
  ['us-isob-', 'aws-iso-b'],
  ['eu-isoe-', 'aws-iso-e'],
  ['us-isof-', 'aws-iso-f'],
];

/** The partition of a Region: all ARNs there begin with `arn:<partition>:`, and no role reaches another partition. */
export const getRegionPartition = (region: string): string =>
  PARTITION_PREFIXES.find(([beginning]) => region.startsWith(beginning))?.[1] ?? 'aws';

export const parseArnPartition = (arn: string): string => arn.split(':')[1] ?? 'aws';

/** A Region's name, as part of a pattern. */
export const REGION = '[a-z]{2,4}(?:-[a-z]+)+-\\d';

/** Matches exactly a Region's name. */
export const REGION_NAME = new RegExp(`^${REGION}$`);

const AREA = '(?:af|ap|ca|cn|eu|eusc-[a-z]+|il|me|mx|sa|us)(?:-gov|-iso[a-z]?)?';
const USUAL_REGION_NAME = new RegExp(`^${AREA}-(?:central|north|south|(?:north|south)?(?:east|west))-[1-9]$`);

/** Whether the name consists of an area and a direction that AWS uses. A Region in a new area may not. */
export const isUsualRegionName = (region: string): boolean => USUAL_REGION_NAME.test(region);

/** The 12 digits of an account id, which the AWS console shows as 0123-4567-8901. Undefined for any other text. */
export const parseAccountId = (text: string): string | undefined =>
  /^\d{4}([- ]?)\d{4}\1\d{4}$/.test(text) ? text.replace(/\D/g, '') : undefined;

/** The full ARN of a KMS key. */
export const KEY_ARN = new RegExp(
  `^arn:(?<partition>aws[a-z-]*):kms:(?<region>${REGION}):(?<account>\\d{12}):key/[A-Za-z0-9-]+$`,
);

/** A pattern for `kms:ViaService`. AWS's domain ends differently in each partition, such as `.com`, `.com.cn` or `.eu`. */
export const buildViaServicePattern = (service: string, region: string): string => `${service}.${region}.amazonaws.*`;
