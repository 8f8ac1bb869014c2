/** Turns off the parts of Yoga that a BFF does not use. */
export const yogaOptions = {
  // Our plugins read bodies, cache documents and convert errors. The gateway handles CORS and names requests,
  // and the router serves pages.
  parserAndValidationCache: false,
  multipart: false,
  maxRequestBodySize: false,
  maskedErrors: false,
  logging: false,
  requestId: false,
  cors: false,
  landingPage: false,
  graphiql: false,
  // Yoga's health check cannot be turned off, and takes every URL with this ending. No URL ends with a space.
  healthCheckEndpoint: ' ',
} as const;
