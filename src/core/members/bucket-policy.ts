/** A statement of an IAM policy. */
export interface PolicyStatement {
  readonly Sid: string;
  readonly Effect: 'Allow' | 'Deny';
  readonly Principal: '*' | { readonly AWS: string };
  readonly Action?: string | readonly string[];
  readonly NotAction?: readonly string[];
  readonly Resource?: string | readonly string[];
  readonly NotResource?: string;
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, string | readonly string[]>>>>;
}

export interface PolicyDocument {
  readonly Version: '2012-10-17';
  readonly Statement: readonly PolicyStatement[];
}

/**
 * Refuses writes without `If-None-Match`, which could overwrite objects. Parts of a multipart upload cannot have this
 * header, but they create no object; completing the upload is checked instead. The S3 User Guide has this form
 * ("Enforce conditional writes on Amazon S3 buckets").
 */
export const buildWriteOnceStatement = (objectArnPattern: string): PolicyStatement => ({
  Sid: 'OnlyWriteOnce',
  Effect: 'Deny',
  Principal: '*',
  Action: 's3:PutObject',
  Resource: objectArnPattern,
  Condition: { Null: { 's3:if-none-match': 'true' }, Bool: { 's3:ObjectCreationOperation': 'true' } },
});

export const buildHttpsOnlyStatement = (bucketArn: string): PolicyStatement => ({
  Sid: 'OnlyHttps',
  Effect: 'Deny',
  Principal: '*',
  Action: 's3:*',
  Resource: [bucketArn, `${bucketArn}/*`],
  Condition: { Bool: { 'aws:SecureTransport': 'false' } },
});
