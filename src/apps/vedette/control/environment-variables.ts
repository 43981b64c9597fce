/** The environment variables with which a program finds the control of a topology. */
export const URL_VARIABLE = 'VEDETTE_CONTROL_URL';
export const TOKEN_VARIABLE = 'VEDETTE_CONTROL_TOKEN';
