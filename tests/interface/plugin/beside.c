/* beside.c: a shared library that a plugin depends on and ships with. */
void found_beside(void);
void found_beside(void) {}
