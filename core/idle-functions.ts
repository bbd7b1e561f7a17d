/**
 * A Lambda in a VPC becomes inactive after 14 days without a call. The next call fails, and so does each one until AWS has
 * connected it again, which can take minutes: https://docs.aws.amazon.com/lambda/latest/dg/configuration-vpc.html
 * These are the errors of such calls. The function has not run, so the call can be repeated.
 */
export const FUNCTION_WAKING: readonly string[] = ['ResourceNotReadyException', 'ResourceConflictException'];
