// testcluster.go: a real cluster inside one test process.

package service

// #include <raftcs.h>
import "C"

// TestCluster has nodes on free loopback ports, with their data in a temporary directory. Use it
// from one goroutine at a time.
type TestCluster struct {
	Nodes []*Server // nil while stopped
	// Config applies to later starts, so a test can upgrade one node at a time.
	Config Config
	handle *C.raftcs_test_cluster_t
}

// StartTestCluster starts `size` nodes.
func StartTestCluster(size int, config Config) (*TestCluster, error) {
	c := &TestCluster{Nodes: make([]*Server, size), Config: config}
	err := check(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_test_cluster_create(C.uint32_t(size), &c.handle, failure)
	})
	for i := 0; i < size && err == nil; i++ {
		err = c.Start(i)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Start starts or restarts node i with the data that it had.
func (c *TestCluster) Start(i int) (err error) {
	c.Stop(i)
	config := c.Config
	config.Settings, err = withConfig(config.Settings,
		func(settings *C.raftcs_config_t, _ **C.raftcs_error_t) C.raftcs_status_t {
			return C.raftcs_test_cluster_configure(c.handle, C.uint32_t(i), settings)
		})
	if err == nil {
		c.Nodes[i], err = Start(config)
	}
	return err
}

// Stop stops node i, if it runs.
func (c *TestCluster) Stop(i int) {
	if c.Nodes[i] != nil {
		c.Nodes[i].Close()
		c.Nodes[i] = nil
	}
}

// Close stops all nodes and deletes their data.
func (c *TestCluster) Close() {
	for _, node := range c.Nodes {
		if node != nil {
			node.client.CloseKeepingSession() // closing a session would wait for a majority
		}
	}
	for i := range c.Nodes {
		c.Stop(i)
	}
	C.raftcs_test_cluster_destroy(c.handle)
	c.handle = nil
}
