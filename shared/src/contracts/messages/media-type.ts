import { z } from 'zod';
import { entryLimits } from '../../log/entry.ts';
import { expected } from '../input/expected.ts';

/** Content type of messages that are published without a content type. */
export const defaultContentType = 'text/plain; charset=utf-8';

const token = "[!#$%&'*+.^_`|~0-9A-Za-z-]+";
const quoted = '"(?:[\\t !#-\\[\\]-~]|\\\\[\\t -~])*"';

/**
 * RFC 9110 section 8.3.1, in ASCII: `type/subtype`, then any number of `; name=value`. Only one part of the pattern per
 * parameter matches white space; with two, invalid input would cause exponential backtracking.
 */
const pattern = new RegExp(`^${token}/${token}(?:[\\t ]*;(?:[\\t ]*${token}=(?:${token}|${quoted}))?)*$`);

/** Content types of new messages. Stored messages, and messages from peers, may contain any text. */
export const mediaTypeSchema = z
  .string()
  .max(entryLimits.contentType, { abort: true })
  .regex(pattern, expected('a media type such as text/plain; charset=utf-8'));
