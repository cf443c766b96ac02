all: shared static
shared: main.c
	$(CC) $< -o $@ $$(pkg-config --cflags --libs raftcs)
static: main.c
	$(CC) $< -o $@ $$(pkg-config --cflags --libs raftcs-static)
