"""An injector is a generator of (testbed, fault): it injects, proves the effect, yields, and heals."""
